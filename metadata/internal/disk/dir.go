package disk

import (
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// MakeDir creates the directory at path, and any missing ancestors. It then syncs the immediate parent, so that
// the entry for path survives a power loss. It does not sync higher ancestors, even if it has created them.
func MakeDir(fs vfs.FS, path string) error {
	if err := fs.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return SyncDir(fs, fs.PathDir(path))
}

// SyncDir syncs a directory, so that the creation, renaming and removal of its files survive a power loss.
func SyncDir(fs vfs.FS, path string) error {
	d, err := fs.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// NewSuffix is appended to the name of a file while it is being written. The complete file is then renamed.
const NewSuffix = ".new"

// HasEntries reports whether a directory exists and is not empty.
func HasEntries(fs vfs.FS, path string) (bool, error) {
	names, err := fs.List(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return len(names) > 0, err
}
