package chunkstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

const tempSuffix = ".tmp"

// readSmall reads a file that should have at most limit bytes. For a longer file it returns limit+1 bytes, so that
// the caller can detect that.
func readSmall(fsys vfs.FS, name string, limit int) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, limit+1)
	n, err := f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return b[:n], nil
}

// writeSmall creates or replaces a file atomically and durably. It writes and syncs a temporary file, renames it,
// and syncs the directory.
func writeSmall(fsys vfs.FS, dir, name string, content []byte) error {
	temp := path.Join(dir, name+tempSuffix)
	if err := fsys.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := fsys.Create(temp, vfs.Buffered)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if err := fsys.Rename(temp, path.Join(dir, name)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
