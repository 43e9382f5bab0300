package chunkstore

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// A copy-on-write file system needs free space to overwrite the zeros that the tombstones file has
// in reserve. If something else fills it completely, the spare file is deleted to provide that space.
const (
	spareName     = "spare"
	maxSpareBytes = 16 << 20
)

// keepSpare writes the spare file if it is needed, missing, and there is space for it.
func (d *Disk) keepSpare(space vfs.Space) error {
	name, size := path.Join(d.cfg.Dir, spareName), min(d.cfg.ReserveBytes/8, maxSpareBytes)
	if !d.can.copyOnWrite || size == 0 || space.Free < 4*size {
		return nil
	}
	info, err := d.fs.Stat(name)
	switch {
	case err == nil && info.Size >= size:
		return nil
	case err == nil: // a crash has cut it short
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
		rand.Read(b) // neither compressed nor deduplicated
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
