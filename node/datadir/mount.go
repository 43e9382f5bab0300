package datadir

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/vfs"
)

// Unmounted returns a mount point at or above dir that /etc/fstab lists for mounting at boot, but on which nothing
// is mounted. It returns "" if there is no such mount point. dir need not exist.
func Unmounted(dir string) string { return unmounted(mountTables(dir)) }

// AbsentMounts is like Unmounted, but returns every such mount point instead of only the first. It also includes
// fstab entries with the option noauto, which are not mounted at boot. That option is common for backup drives.
func AbsentMounts(dir string) []string {
	dir, fstab, mountinfo := mountTables(dir)
	return absentMounts(dir, nextboot.FstabMountPoints(fstab, true), mountinfo)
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
	return cmp.Or(absentMounts(dir, nextboot.FstabMountPoints(fstab, false), mountinfo)...)
}

// absentMounts returns those of the wanted mount points at or above dir on which nothing is mounted.
func absentMounts(dir string, wanted []string, mountinfo string) (absent []string) {
	mounted := nextboot.MountPoints(mountinfo)
	for _, at := range wanted {
		if slices.Contains(mounted, at) {
			continue
		}
		at = vfs.Resolve(at) // mountinfo lists paths with symbolic links resolved
		if below, err := filepath.Rel(at, dir); err == nil && filepath.IsLocal(below) && !slices.Contains(mounted, at) {
			absent = append(absent, at)
		}
	}
	return absent
}

// OnAnonymousVolume reports whether dir is an anonymous container volume. Such a volume is not attached again when
// the container is recreated.
func OnAnonymousVolume(dir string) bool {
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	return err == nil && onAnonymousVolume(dir, string(mountinfo))
}

var anonymousVolume = regexp.MustCompile(`/[0-9a-f]{64}/_data$`)

func onAnonymousVolume(dir, mountinfo string) bool {
	for _, m := range vfs.ParseMounts(mountinfo) {
		if m.Mountpoint == dir && anonymousVolume.MatchString(m.Root) {
			return true
		}
	}
	return false
}
