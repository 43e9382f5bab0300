package nextboot

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// volume is the file system of a directory, as it is mounted now and at boot.
type volume struct {
	point       string
	now         mount // zero if nothing is mounted
	automounted bool
	entry       entry
	file        string // that has the entry; "" if there is none
	unknown     error  // why fstab cannot be read
}

// ofSystem reports whether the machine itself needs the volume, so that nofail would be wrong.
func (v volume) ofSystem() bool {
	return slices.Contains([]string{"/", "/usr", "/var", "/var/lib", "/home"}, v.point)
}

func (m machine) volumeOf(dir string) volume {
	mounts := m.mounts()
	now, parent := mounts.holder(dir)
	entries, err := m.fstab()
	v := volume{point: now.point, now: now, automounted: parent.kind == "autofs" || now.kind == "autofs", unknown: err}
	for _, e := range entries {
		point := e.point
		if mounts.top(point).point != point { // a mount point is no link, and its drive may hang
			point = m.resolve(point)
		}
		switch {
		case point == v.point && v.file == "": // systemd uses the first of several lines
			v.entry, v.file = e, fstabFile
		case vfs.Within(dir, point) && len(point) > len(v.point):
			v = volume{point: point, entry: e, file: fstabFile}
		}
	}
	u := m.loadUnit(mountUnitName(v.point) + ".mount")
	if strings.HasPrefix(u.file, localUnits) || u.file != "" && v.file == "" {
		v.entry = entry{source: u.value("What"), point: v.point, kind: u.value("Type"), options: strings.Split(u.value("Options"), ",")}
		v.file = u.file
	}
	return v
}

// checkMount checks that a volume is mounted at boot, and with it the source of a bind mount.
func (s Service) checkMount(ctx context.Context, u unit, v volume) []Problem {
	problems := s.checkVolume(ctx, u, v)
	if v.entry.isBind() {
		if source := s.volumeOf(s.resolve(v.entry.source)); source.point != v.point {
			problems = append(problems, s.checkVolume(ctx, u, source)...)
		}
	}
	return problems
}

func (s Service) checkVolume(ctx context.Context, u unit, v volume) []Problem {
	point := terminal.Word(v.point)
	switch {
	case v.ofSystem():
		return nil
	case v.file == fstabFile:
		return s.checkFstabLine(u, v)
	case v.file != "":
		return append(s.checkMountUnit(v), s.checkMountEnabled(u, v)...)
	case v.automounted:
		return nil
	case v.unknown != nil:
		found := fmt.Sprintf("cannot tell whether %s is mounted at boot: %v", point, v.unknown)
		return []Problem{{Found: found, Fix: "run: chmod a+r /etc/fstab"}}
	case v.now.kind == "zfs" && v.now.root == "/":
		if properties := zfsProperties(ctx, v.now.source); !slices.Contains(properties, "legacy") {
			return s.checkZFS(v, properties)
		}
	}
	return []Problem{{
		Found: "neither /etc/fstab nor a mount unit mounts " + point + " at boot, so the drive will be missing after a reboot",
		Fix:   "add this line to /etc/fstab",
		Lines: []string{s.entryFor(v.now).String()},
	}}
}

// correct returns the volume's entry without the faults that both fstab and mount units can have, and describes those.
func (m machine) correct(v volume) (e entry, faults []string) {
	e = v.entry
	if m.namesOtherDevice(e.source, v.now) {
		faults = append(faults, "names "+terminal.Line(e.source)+", which is not the disk that is mounted there")
		e.source = m.stableName(v.now)
	}
	distinct := []string{"ext4", "xfs", "btrfs", "f2fs", "zfs", "tmpfs"} // other types have aliases
	if !e.isBind() && e.kind != v.now.kind && slices.Contains(distinct, e.kind) && slices.Contains(distinct, v.now.kind) {
		faults = append(faults, "has the type "+e.kind+" instead of "+v.now.kind)
		e = m.entryFor(v.now) // the old options may be invalid for the new type
	}
	if e.readOnly() {
		faults = append(faults, "mounts it read-only (ro)")
		e.drop("ro")
	}
	return e, faults
}

func (s Service) checkFstabLine(u unit, v volume) []Problem {
	e, faults := s.correct(v)
	if e.says("noauto", "auto") && !e.has("x-systemd.automount") && !u.starts(v.point) {
		faults = append(faults, "has noauto, so the drive is not mounted at boot")
		e.drop("noauto")
	}
	if !e.has("nofail") {
		faults = append(faults, "lacks nofail, so a dead drive can boot the machine into emergency mode")
		e.options = append(e.options, "nofail")
	}
	if len(faults) == 0 {
		return nil
	}
	return []Problem{{
		Found: "the line for " + terminal.Word(v.point) + " in /etc/fstab " + strings.Join(faults, ", and "),
		Fix:   `make this its only line there, and run "systemctl daemon-reload"`,
		Lines: []string{e.String()},
	}}
}

func (m machine) checkMountUnit(v volume) []Problem {
	e, faults := m.correct(v)
	if len(faults) == 0 {
		return nil
	}
	return []Problem{{
		Found: "the mount unit of " + terminal.Word(v.point) + " " + strings.Join(faults, ", and "),
		Fix:   "set these lines in " + terminal.Word(v.file) + `, and run "systemctl daemon-reload"`,
		Lines: []string{"[Mount]", "What=" + devicePath(e.source), "Type=" + e.kind, "Options=" + e.optionList()},
	}}
}

func (m machine) checkMountEnabled(service unit, v volume) []Problem {
	name := path.Base(v.file)
	p := Problem{Fix: "run", Lines: []string{"systemctl add-wants multi-user.target " + terminal.Word(name)}}
	switch {
	case m.exists(localUnits + "/local-fs.target.requires/" + name):
		p.Found = "local-fs.target requires " + name + ", so a dead drive boots the machine into emergency mode"
		p.Lines = slices.Insert(p.Lines, 0, "systemctl disable "+terminal.Word(name))
	case m.enabled(name) || m.enabled(mountUnitName(v.point)+".automount") || service.starts(v.point):
		return nil
	default:
		p.Found = name + " is not enabled, so the drive will be missing after a reboot"
	}
	return []Problem{p}
}

// zfsProperties returns the values of mountpoint and canmount. They are unknown in a sandbox that hides /dev/zfs.
func zfsProperties(ctx context.Context, dataset string) []string {
	out, _ := exec.CommandContext(ctx, "zfs", "get", "-H", "-o", "value", "mountpoint,canmount", dataset).Output()
	return strings.Split(string(out), "\n")
}

func (m machine) checkZFS(v volume, properties []string) []Problem {
	p := Problem{Found: "ZFS does not mount " + terminal.Word(v.point) + " at boot", Fix: "run"}
	if slices.Contains(properties, "noauto") {
		p.Lines = append(p.Lines, "zfs set canmount=on "+terminal.Word(v.now.source))
	}
	const service = "zfs-mount.service"
	pool, _, _ := strings.Cut(v.now.source, "/")
	installed := m.loadUnit(service).file != "" // otherwise this is a container, whose host mounts the dataset
	if installed && !m.enabled(service) && !m.exists("/etc/zfs/zfs-list.cache/"+pool) {
		p.Lines = append(p.Lines, "systemctl enable zfs-import-cache.service zfs-import.target zfs-mount.service zfs.target")
	}
	if p.Lines == nil {
		return nil
	}
	return []Problem{p}
}
