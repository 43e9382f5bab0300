package nextboot

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// deviceLinks returns the links below /dev that lead to the device of a mount. The sandbox hides them, but not udev's database.
func (m machine) deviceLinks(now mount) (links []string) {
	if !strings.HasPrefix(now.source, "/dev/") {
		return nil
	}
	for line := range strings.Lines(m.text("/run/udev/data/b" + m.deviceNumber(now))) {
		if link, found := strings.CutPrefix(strings.TrimSpace(line), "S:"); found {
			links = append(links, "/dev/"+link)
		}
	}
	device := m.resolve(now.source)
	for _, link := range m.glob("/dev/disk/by-*/*") {
		if m.resolve(link) == device {
			links = append(links, link)
		}
	}
	return links
}

// deviceNumber prefers sysfs, because the number of a Btrfs mount is not that of its device.
func (m machine) deviceNumber(now mount) string {
	name := path.Base(now.source)
	dir := "/sys/class/block/" + name
	for _, file := range m.glob("/sys/class/block/dm-*/dm/name") {
		if strings.TrimSpace(m.text(file)) == name {
			dir = strings.TrimSuffix(file, "/dm/name")
		}
	}
	if number := strings.TrimSpace(m.text(dir + "/dev")); number != "" {
		return number
	}
	return now.device
}

// stableName names the source of a mount by its UUID, if that is known.
func (m machine) stableName(now mount) string {
	for _, link := range m.deviceLinks(now) {
		if uuid, found := strings.CutPrefix(link, "/dev/disk/by-uuid/"); found {
			return "UUID=" + uuid
		}
	}
	return now.source
}

// devicePath converts a source such as UUID=1234 to its link below /dev.
func devicePath(source string) string {
	tag, value, _ := strings.Cut(source, "=")
	if !slices.Contains([]string{"UUID", "LABEL", "PARTUUID", "PARTLABEL", "ID"}, tag) {
		return source
	}
	return "/dev/disk/by-" + strings.ToLower(tag) + "/" + strings.NewReplacer(" ", `\x20`, "/", `\x2f`).Replace(strings.Trim(value, `"'`))
}

var kernelName = regexp.MustCompile(`^/dev/(sd|vd|xvd|nvme|loop)\w+$`)

// namesOtherDevice reports whether source is known not to be the device of a mount.
func (m machine) namesOtherDevice(source string, now mount) bool {
	source = devicePath(source)
	switch {
	case !strings.HasPrefix(source, "/dev/") || m.resolve(source) == m.resolve(now.source):
		return false
	case now.kind == "btrfs" && !strings.HasPrefix(source, "/dev/disk/by-uuid/"): // it may be another device of the same file system
		return false
	case kernelName.MatchString(source) && kernelName.MatchString(now.source):
		return true
	}
	links := m.deviceLinks(now)
	return len(links) > 0 && !slices.Contains(links, source)
}
