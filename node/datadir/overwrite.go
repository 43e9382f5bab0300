package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// A deleted file stays readable in the free blocks of its drive. The functions in this file therefore also overwrite
// a file with secrets. That has no effect on a copy-on-write file system, and may have none on flash memory.

// eraseFile durably deletes and overwrites a file, if it exists.
func eraseFile(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return overwriteAfter(path, func() error {
		if err := os.Remove(path); err != nil {
			return err
		}
		return syncDir(filepath.Dir(path))
	})
}

// overwriteAfter calls unlink, which durably deletes or replaces the file at path, and then fills the old file with
// zeros. In that order, a crash leaves no damaged file. A file that still has another name is left alone.
func overwriteAfter(path string, unlink func() error) error {
	old, err := vfs.OpenToOverwrite(path)
	if err != nil { // deleting matters more
		return unlink()
	}
	defer old.Close()
	if err := unlink(); err != nil {
		return err
	}
	if info, err := old.Stat(); err == nil && vfs.IsUnlinked(info) {
		_, _ = old.Write(make([]byte, info.Size())) // a full copy-on-write file system refuses this
		_ = old.Sync()
	}
	return nil
}
