package chunkstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// OpenReadOnly opens the store in cfg.Dir as a fenced one, whichever ID and cluster it has. It takes
// the lock, but needs no write and no intact file besides the segments. If the tombstones are
// unreadable, deleted chunks reappear.
func OpenReadOnly(cfg DiskConfig) (_ *Disk, err error) {
	cfg = cfg.withDefaults()
	cfg.FS = salvaging{readOnly{cfg.FS}}
	d := newDisk(cfg)
	d.log = cfg.Logger
	d.medium.open(cfg.Type, vfs.Fast) // measuring would take a write
	d.fence.raise(fmt.Errorf("%w: it was opened for reading only", ErrFenced))
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open drive %s: %w", cfg.Dir, err), d.Close())
		}
	}()
	d.lock, err = d.fs.Lock(path.Join(cfg.Dir, lockName))
	if errors.Is(err, fs.ErrNotExist) || vfs.IsFull(err) { // there is no lock file, so no process holds it
		d.lock, err = io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	if d.id, _, err = Identify(d.fs, cfg.Dir); errors.Is(err, ErrBadStore) || errors.Is(err, fs.ErrNotExist) {
		d.id, err = storeOfSegments(d.fs, d.segmentsDir()) // each segment has its own format version
	}
	if err != nil {
		return nil, err
	}
	return d, d.recover()
}

// salvaging is a file system on which a store opens with whatever is left of it. An unreadable
// identity or tombstones file is absent, and a missing directory is empty. The index file is always
// absent, so that the check of a backup reads every footer.
type salvaging struct{ vfs.FS }

func (s salvaging) Open(name string) (vfs.File, error) {
	if path.Base(name) == indexName {
		return nil, fs.ErrNotExist
	}
	f, err := s.FS.Open(name)
	if base := path.Base(name); base != identityName && base != tombstonesName {
		return f, err
	}
	if err == nil {
		if _, err = io.Copy(io.Discard, io.NewSectionReader(f, 0, 1<<62)); err == nil {
			return f, nil
		}
		err = errors.Join(err, f.Close())
	}
	if errors.Is(err, syscall.EIO) {
		err = fs.ErrNotExist
	}
	return nil, err
}

func (s salvaging) ReadDir(name string) ([]vfs.Entry, error) {
	entries, err := s.FS.ReadDir(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}
