package disk

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// MakeDir creates a directory if it does not exist, and syncs its parent so that it survives a power loss.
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
