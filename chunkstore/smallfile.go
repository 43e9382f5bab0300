package chunkstore

import (
	"errors"
	"io"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

const tempSuffix = vfs.TempSuffix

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

// writeSmall creates or replaces a file atomically and durably.
func writeSmall(fsys vfs.FS, dir, name string, content []byte) error {
	return vfs.ReplaceFile(fsys, path.Join(dir, name), content)
}
