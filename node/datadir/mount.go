package datadir

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/vfs"
)

// Unmounted returns a mount point at or above dir that /etc/fstab lists for mounting at boot, but on which nothing
// is mounted. It returns "" if there is no such mount point. dir need not exist.
func Unmounted(dir string) string { return unmounted(mountTables(dir)) }

// AbsentMounts is like Unmounted, but returns every such mount point instead of only the first. It also includes
// fstab entries with the option noauto, which are not mounted at boot. That option is common for backup drives.
func AbsentMounts(dir string) (absent []string) {
	dir, fstab, mountinfo := mountTables(dir)
	for l := range strings.Lines(fstab) {
		if fields := strings.Fields(l); len(fields) >= 3 {
			if at := unmounted(dir, strings.Join(fields[:3], " "), mountinfo); at != "" { // pass the fstab line without its options, so that noauto has no effect
				absent = append(absent, at)
			}
		}
	}
	return absent
}

// mountTables returns dir with symbolic links resolved, and the contents of /etc/fstab and /proc/self/mountinfo.
// Both contents are empty if either file cannot be read.
func mountTables(dir string) (resolved, fstab, mountinfo string) {
	dir, err := filepath.Abs(dir)
	wanted, errWanted := os.ReadFile("/etc/fstab")
	mounted, errMounted := os.ReadFile("/proc/self/mountinfo")
	if err != nil || errWanted != nil || errMounted != nil {
		return dir, "", ""
	}
	return vfs.Resolve(dir), string(wanted), string(mounted)
}

// IsMountPoint reports whether something is mounted on dir, which must have no symbolic links.
func IsMountPoint(dir string) bool { return isMountPoint(dir) || mountOf(dir) == dir }

// isMountPoint reports whether a file system or a bind mount is mounted on dir. It always returns false on systems
// without /proc/self/mountinfo, where callers must compare device numbers instead.
func isMountPoint(dir string) bool {
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	return err == nil && slices.Contains(nextboot.MountPoints(string(mountinfo)), dir)
}

func unmounted(dir, fstab, mountinfo string) string {
	mounted := nextboot.MountPoints(mountinfo)
	for l := range strings.Lines(fstab) {
		at := mountPointAtBoot(l)
		if at == "" || slices.Contains(mounted, at) {
			continue
		}
		at = vfs.Resolve(at) // mountinfo lists paths with symbolic links resolved
		if below, err := filepath.Rel(at, dir); err == nil && filepath.IsLocal(below) && !slices.Contains(mounted, at) {
			return at
		}
	}
	return ""
}

// mountPointAtBoot returns the cleaned mount point of a line of fstab. It returns "" if the line mounts nothing at
// boot, or mounts the root file system.
func mountPointAtBoot(line string) string {
	fields := strings.Fields(line) // the fields are the device, the mount point, the file system type and, if present, the mount options
	if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || fields[2] == "swap" || fields[2] == "ignore" ||
		len(fields) > 3 && slices.Contains(strings.Split(fields[3], ","), "noauto") {
		return ""
	}
	if filepath.Clean(fields[0]) == filepath.Clean(fields[1]) { // a directory that is bound to itself has no drive to miss
		return ""
	}
	if at := filepath.Clean(unescaped(fields[1])); filepath.IsAbs(at) && at != "/" {
		return at
	}
	return ""
}

// unescaped decodes the octal escapes that fstab and mountinfo use in paths, such as \040 for a space.
func unescaped(path string) string {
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

// OnAnonymousVolume reports whether dir is an anonymous container volume. Such a volume is not attached again when
// the container is recreated.
func OnAnonymousVolume(dir string) bool {
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	return err == nil && onAnonymousVolume(dir, string(mountinfo))
}

var anonymousVolume = regexp.MustCompile(`/[0-9a-f]{64}/_data$`)

func onAnonymousVolume(dir, mountinfo string) bool {
	for l := range strings.Lines(mountinfo) {
		if fields := strings.Fields(l); len(fields) > 4 && unescaped(fields[4]) == dir && anonymousVolume.MatchString(fields[3]) {
			return true
		}
	}
	return false
}
