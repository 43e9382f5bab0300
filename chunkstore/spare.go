package chunkstore

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// Deleting a chunk requires a write to the tombstones file, which records deletions. That file is padded with
// zeros in advance, so that on a full drive new entries can overwrite the zeros. A copy-on-write file system,
// however, needs free space even to overwrite data. On such a file system the store keeps a spare file, which only
// occupies space. If another process fills the drive completely, the store deletes the spare file so that it can
// delete chunks again.
const (
	spareName     = "spare"
	maxSpareBytes = 16 << 20
)

// keepSpare writes the spare file if the file system needs one, the file is missing or incomplete, and there is
// enough free space.
func (d *Disk) keepSpare(space vfs.Space) error {
	name, size := path.Join(d.cfg.Dir, spareName), min(d.reserve()/8, maxSpareBytes)
	if !d.can.copyOnWrite || size == 0 || space.Free < 4*size {
		return nil
	}
	info, err := d.fs.Stat(name)
	switch {
	case err == nil && info.Size >= size:
		return nil
	case err == nil: // the file is too short, for example after a crash
		err = d.fs.Remove(name)
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	}
	if err != nil {
		return err
	}
	f, err := d.fs.Create(name, vfs.Buffered)
	if err != nil {
		return err
	}
	b := make([]byte, min(size, 1<<20))
	for at := int64(0); at < size && err == nil; at += int64(len(b)) {
		rand.Read(b) // random data cannot be compressed or deduplicated
		_, err = f.WriteAt(b, at)
	}
	if err == nil {
		if err = f.Sync(); err != nil {
			err = d.repeatableSyncError(err)
		}
	}
	return errors.Join(err, f.Close())
}

// releaseSpare deletes the spare file of a drive, and reports whether there was one.
func releaseSpare(fsys vfs.FS, dir string) bool {
	if fsys.Remove(path.Join(dir, spareName)) != nil {
		return false
	}
	vfs.ApplyFrees(fsys, dir)
	return true
}
