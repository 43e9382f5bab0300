package datadir

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

// Unmounted returns the mount point above a directory, which may not be there yet, or the
// directory itself, at which the machine's table of file systems wants a drive and there
// is none; "" if all are there.
func Unmounted(dir string) string { return unmounted(mountTables(dir)) }

// AbsentMounts is like Unmounted, but returns all such mount points, including those with the
// option noauto, which is common for backup drives.
func AbsentMounts(dir string) (absent []string) {
	dir, fstab, mountinfo := mountTables(dir)
	for l := range strings.Lines(fstab) {
		if fields := strings.Fields(l); len(fields) >= 3 {
			if at := unmounted(dir, strings.Join(fields[:3], " "), mountinfo); at != "" { // without its options
				absent = append(absent, at)
			}
		}
	}
	return absent
}

// mountTables resolves dir and reads both tables. They are empty if either cannot be read.
func mountTables(dir string) (resolved, fstab, mountinfo string) {
	dir, err := filepath.Abs(dir)
	wanted, errWanted := os.ReadFile("/etc/fstab")
	mounted, errMounted := os.ReadFile("/proc/self/mountinfo")
	if err != nil || errWanted != nil || errMounted != nil {
		return dir, "", ""
	}
	return vfs.Resolve(dir), string(wanted), string(mounted)
}

// isMountPoint reports whether something is mounted on dir, a bind mount included. It is
// false on systems that have no list of mounts, where the device number has to tell.
func isMountPoint(dir string) bool {
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	return err == nil && slices.Contains(mountPoints(string(mountinfo)), dir)
}

func mountPoints(mountinfo string) (mounted []string) {
	for l := range strings.Lines(mountinfo) {
		if fields := strings.Fields(l); len(fields) > 4 {
			mounted = append(mounted, unescaped(fields[4]))
		}
	}
	return mounted
}

func unmounted(dir, fstab, mountinfo string) string {
	mounted := mountPoints(mountinfo)
	for l := range strings.Lines(fstab) {
		at := mountPointAtBoot(l)
		if at == "" || slices.Contains(mounted, at) {
			continue
		}
		at = vfs.Resolve(at) // as the kernel lists it
		if below, err := filepath.Rel(at, dir); err == nil && filepath.IsLocal(below) && !slices.Contains(mounted, at) {
			return at
		}
	}
	return ""
}

// mountPointAtBoot returns the clean path at which a line of fstab has a file system other than
// the root mounted at boot; "" if it has none.
func mountPointAtBoot(line string) string {
	fields := strings.Fields(line) // device, mount point, type, and optionally options
	if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || fields[2] == "swap" || fields[2] == "ignore" ||
		len(fields) > 3 && slices.Contains(strings.Split(fields[3], ","), "noauto") {
		return ""
	}
	if at := filepath.Clean(unescaped(fields[1])); filepath.IsAbs(at) && at != "/" {
		return at
	}
	return ""
}

// unescaped reads a path as both tables write it: a blank is \040.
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

// OnAnonymousVolume reports whether dir is a container volume without a name, which a new
// container does not get again.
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
