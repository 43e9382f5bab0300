package vfs

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
)

// TempSuffix ends the name of the temporary file of ReplaceFile, which a crash can leave behind.
const TempSuffix = ".tmp"

// ReplaceFile creates or replaces a file atomically and durably. After an error or a power loss, the file has either
// its old or its new content. Only its owner can read it. Calls for the same name must not overlap.
func ReplaceFile(fsys FS, name string, content []byte) error {
	return ReplaceFileFunc(fsys, name, name+TempSuffix, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// ReplaceFileFunc is like ReplaceFile, but write produces the content, and temp names the temporary file. The
// writer is not buffered.
func ReplaceFileFunc(fsys FS, name, temp string, write func(io.Writer) error) error {
	if err := fsys.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := fsys.Create(temp, Buffered)
	if err != nil {
		return err
	}
	if err = write(io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = fsys.Rename(temp, name)
	}
	if err != nil {
		_ = fsys.Remove(temp) // if this fails, the next call removes it
		return err
	}
	return fsys.SyncDir(filepath.ToSlash(filepath.Dir(name)))
}
