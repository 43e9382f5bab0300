package nodebackup

import (
	"fmt"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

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
