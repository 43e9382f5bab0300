package nodebackup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/vfs"
)

// This file recognizes the mounts that do not keep a backup private, or do not store it when it is synced.

var (
	errExposed    = errors.New("other accounts could read the root key and the other secrets of a backup")
	errWriteCache = errors.New("a backup there cannot be checked")
)

const cacheAdvice = "Back up to a local drive or a network share, and send that directory off site; " +
	"see docs/guides/back-up-and-restore.md#send-backups-off-site"

// mount is the file system of a backup directory.
type mount struct {
	nextboot.FileSystem
	table string // the text of /proc/self/mountinfo, or "" on other systems
}

// mountFor returns the mount that has dir, or would have it.
func mountFor(dir string) mount {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, only the modes are known
	return findMount(string(table), vfs.Resolve(dir))
}

func findMount(table, dir string) mount { return mount{nextboot.FileSystemOf(table, dir), table} }

func (m mount) has(option string) bool { return slices.Contains(m.Options, option) }

func (m mount) isSMB() bool { return m.Type == "cifs" || m.Type == "smb3" }

// exposes reports whether other accounts can read a file that was created as private, and has the given mode.
func (m mount) exposes(mode fs.FileMode) bool {
	switch {
	case runtime.GOOS == "windows": // its modes say nothing about other accounts
		return false
	case m.isSMB() && m.has("noperm") && !m.has("multiuser"):
		return true
	case (m.Type == "fuse.sshfs" || m.Type == "fuse.rclone") && m.has("allow_other") && !m.has("default_permissions"):
		return true // neither the kernel nor these programs check the modes
	}
	return mode.Perm()&0o077 != 0
}

// explainExposure says why the mount exposes files, and what fixes that.
func (m mount) explainExposure() string {
	const why = "its file system does not keep files private. "
	owner := fmt.Sprintf("uid=%d", os.Geteuid())
	switch {
	case m.isSMB():
		return why + "Mount it with the options " + owner + ",file_mode=0600,dir_mode=0700 and without noperm. " +
			"The permissions on the SMB server matter too: let only the backup's account read the share"
	case slices.Contains([]string{"vfat", "msdos", "exfat", "ntfs", "ntfs3", "fuseblk"}, m.Type):
		return why + "Mount it with the options " + owner + ",umask=077, and without fmask and dmask"
	case m.Type == "fuse.sshfs":
		return why + "Mount it with the options umask=077,default_permissions"
	case m.Type == "fuse.rclone":
		return why + "Mount it with --umask 077 --default-permissions"
	case m.Type == "9p" || m.Type == "drvfs":
		return why + "Mount a Windows drive with the option metadata, or use a file system with file modes"
	}
	return why + "Mount it with an option that does, such as umask=077 (FAT, exFAT, NTFS and FUSE), perms=go-rwx (bindfs) or " +
		"file_mode=0600,dir_mode=0700 (SMB, where the server's permissions matter too)"
}

// cachingMount returns the mount that acknowledges a sync before it has stored the data: m, or one that m is a view of.
// No test can find that out, because such a mount also serves reads from its cache.
func (m mount) cachingMount() (_ mount, found bool) {
	for range 8 { // a view can cover its own source
		isFUSE := m.Type == "fuse" || strings.HasPrefix(m.Type, "fuse.")
		isWebDAV := isFUSE && (strings.HasPrefix(m.Source, "http://") || strings.HasPrefix(m.Source, "https://")) // davfs2
		switch {
		case m.has("ro"):
			return m, false
		case m.Type == "fuse.rclone", m.Type == "fuse.s3ql", isWebDAV, m.isSMB() && m.has("nostrictsync"):
			return m, true
		case !isFUSE && m.Type != "ecryptfs" || !filepath.IsAbs(m.Source):
			return m, false
		}
		m = findMount(m.table, m.Source)
	}
	return m, false
}

// writeCache describes the write cache that dir is behind, or returns "".
func writeCache(dir string) string {
	m, found := mountFor(dir).cachingMount()
	if !found {
		return ""
	}
	kind := m.Type
	if m.isSMB() {
		kind += " with nostrictsync"
	}
	return fmt.Sprintf("%s is on %s (%s), which has a write cache: it reports success before it has stored the data", dir, m.Point, kind)
}

// WriteCache describes the write cache that the directory is behind, or returns "". Reading such a directory proves nothing.
func (d *Dir) WriteCache() string { return writeCache(d.path) }

// testMount refuses to begin a directory on an unsafe mount. It writes an empty file to the nearest existing directory.
func testMount(dir string) error {
	f, err := os.CreateTemp(existing(dir), modeTestPrefix)
	if err != nil {
		return err
	}
	closed := f.Close()
	info, err := os.Stat(f.Name())
	removed := os.Remove(f.Name())
	if err := errors.Join(closed, err, removed); err != nil {
		return err
	}
	var problems []error
	if cache := writeCache(dir); cache != "" {
		problems = append(problems, fmt.Errorf("%s, so %w. %s", cache, errWriteCache, cacheAdvice))
	}
	if m := mountFor(dir); m.exposes(info.Mode()) {
		problems = append(problems, fmt.Errorf("%w in %s, because %s", errExposed, dir, m.explainExposure()))
	}
	return errors.Join(problems...)
}

// CheckNewDirectory refuses a directory without backups if its mount exposes files or has a write cache. One that has
// backups is accepted: it already has the secrets, and a doubtful backup is better than none. The path must be absolute.
func CheckNewDirectory(dir string) error {
	if numbers, _ := (&Dir{path: dir}).Numbers(); len(numbers) > 0 {
		return nil
	}
	return testMount(dir)
}

// makeSafe is Make, but refuses what CheckNewDirectory refuses.
func makeSafe(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	unchecked := CheckNewDirectory(path)
	if errors.Is(unchecked, errExposed) || errors.Is(unchecked, errWriteCache) {
		return nil, unchecked
	}
	d, err := Make(path) // it explains other errors better
	if err == nil && unchecked != nil {
		err = CheckNewDirectory(path)
	}
	return d, err
}
