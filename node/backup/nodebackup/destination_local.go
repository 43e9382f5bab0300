package nodebackup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

var (
	// remoteStart matches the first element of host:path, a URL, //host/share or \\host\share.
	remoteStart = regexp.MustCompile(`^([^/]*:|//[^/]|\\\\)[^/]*`)
	// timeOfDay matches a name whose first colon belongs to a time, such as backup-2027-01-03T04:00.
	timeOfDay = regexp.MustCompile(`^[^:]*[-_T ]\d\d:\d\d(\D|$)`)
)

// CheckLocal refuses a new file or directory whose name looks like a host or a URL.
func CheckLocal(path string) error {
	start := remoteStart.FindString(path)
	if start == "" || filepath.VolumeName(path) != "" || timeOfDay.MatchString(start) {
		return nil
	}
	if strings.HasSuffix(start, ":") { // another tool may have left a directory such as "s3:"
		start = path
	}
	if _, err := os.Stat(start); err == nil {
		return nil
	}
	// The path is not repeated, because a URL can contain a password.
	return fmt.Errorf("the destination looks like a host or a URL, but backups are written only to a local directory or a mounted share. "+
		"Back up there, and send the directory off site with restic; see %s. If you mean a local name, put ./ before it",
		"docs/guides/back-up-and-restore.md#send-backups-off-site")
}

// MountPoint returns the top directory of the file system that has dir, or would have it. The path must be absolute.
func MountPoint(dir string) string { return mountOf(existing(vfs.Resolve(dir))) }

// CheckMounted refuses dir unless it is on a file system that is mounted at or below mount. Both paths must be absolute.
func CheckMounted(dir, mount string) error {
	if on := MountPoint(dir); !vfs.Within(on, vfs.Resolve(mount)) {
		return fmt.Errorf("%s would be written to the file system at %s, because its drive is not mounted at %s; mount it first", dir, on, mount)
	}
	return nil
}

func (o CreateOptions) checkMount(dir string) error {
	if o.Mount == "" {
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	return CheckMounted(dir, o.Mount)
}
