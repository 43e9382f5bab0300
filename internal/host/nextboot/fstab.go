package nextboot

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

const fstabFile = "/etc/fstab"

// entry is a line of fstab, or the same settings of a mount unit.
type entry struct {
	source, point, kind string
	options             []string
	numbers             string // the last two fields
}

func (e entry) String() string {
	return strings.Join([]string{escape(e.source), escape(e.point), e.kind, e.optionList(), cmp.Or(e.numbers, "0 0")}, " ")
}

// optionList hides passwords, because problems are shown to accounts that cannot read the machine's files.
func (e entry) optionList() string {
	options := slices.Clone(e.options)
	for i, option := range options {
		if name, _, _ := strings.Cut(option, "="); slices.Contains([]string{"pass", "password", "password2", "secret"}, name) {
			options[i] = name + "=PASSWORD"
		}
	}
	return cmp.Or(strings.Join(options, ","), "defaults")
}

func (e entry) has(option string) bool { return slices.Contains(e.options, option) }

// says reports whether the entry has an option, and not its opposite after it.
func (e entry) says(option, opposite string) bool {
	for _, o := range slices.Backward(e.options) {
		if o == option || o == opposite {
			return o == option
		}
	}
	return false
}

func (e entry) readOnly() bool { return e.says("ro", "rw") }
func (e entry) isBind() bool   { return e.has("bind") || e.has("rbind") }

func (e *entry) drop(option string) {
	e.options = slices.DeleteFunc(slices.Clone(e.options), func(o string) bool { return o == option })
}

func (m machine) fstab() ([]entry, error) {
	text, err := m.read(fstabFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return parseFstab(text), nil
}

// FstabMountPoints returns where the text of /etc/fstab mounts a drive, except the root directory. Without manual, it
// omits the entries that are not mounted at boot.
func FstabMountPoints(text string, manual bool) (points []string) {
	for _, e := range parseFstab(text) {
		hasDrive := e.kind != "swap" && e.kind != "ignore" && path.Clean(e.source) != e.point // a directory can be bound to itself
		if hasDrive && e.point != "/" && (manual || !e.has("noauto")) {
			points = append(points, e.point)
		}
	}
	return points
}

func parseFstab(text string) (entries []entry) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || !path.IsAbs(fields[1]) {
			continue
		}
		e := entry{source: unescape(fields[0]), point: path.Clean(unescape(fields[1])), kind: fields[2]}
		if len(fields) > 3 {
			e.options = strings.Split(fields[3], ",")
			e.numbers = strings.Join(fields[4:], " ")
		}
		entries = append(entries, e)
	}
	return entries
}

// unescape decodes the octal escapes that fstab uses in paths, such as \040 for a space.
func unescape(path string) string {
	var b strings.Builder
	for path != "" {
		if path[0] == '\\' && len(path) >= 4 {
			if c, err := strconv.ParseUint(path[1:4], 8, 8); err == nil {
				b.WriteByte(byte(c))
				path = path[4:]
				continue
			}
		}
		b.WriteByte(path[0])
		path = path[1:]
	}
	return b.String()
}

func escape(text string) string {
	return strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`).Replace(text)
}

// entryFor returns the line of fstab that would repeat a mount.
func (m machine) entryFor(now mount) entry {
	e := entry{source: m.stableName(now), point: now.point, kind: now.kind, options: []string{"defaults", "nofail"}}
	subvolume := "subvol=" + escape(now.root)
	switch source := m.mounts().bindSource(now); {
	case slices.Contains(now.superOptions, subvolume):
		e.options[0] = subvolume
	case source != "":
		e.source, e.kind, e.options[0] = source, "none", "bind"
	case strings.HasPrefix(now.source, "/dev/"):
		e.numbers = "0 2"
	}
	return e
}
