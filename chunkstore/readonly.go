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

// OpenReadOnly opens the store in cfg.Dir for reading only, ignoring cfg.ID and cfg.Cluster. The store behaves as
// if it were fenced: all writes fail with ErrFenced. OpenReadOnly locks the directory, but works without write
// access and needs no intact files other than the segments, which hold the chunks. If the tombstones file, which
// records deletions, is unreadable, deleted chunks reappear.
func OpenReadOnly(cfg DiskConfig) (_ *Disk, err error) {
	cfg = cfg.withDefaults()
	cfg.FS = salvaging{readOnly{cfg.FS}}
	d := newDisk(cfg)
	d.log = cfg.Logger
	d.medium.open(cfg.Type, vfs.Fast) // measuring the drive's speed would need a write
	d.fence.raise(fmt.Errorf("%w: it was opened for reading only", ErrFenced))
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open drive %s: %w", cfg.Dir, err), d.Close())
		}
	}()
	d.lock, err = d.fs.Lock(path.Join(cfg.Dir, lockName))
	if errors.Is(err, fs.ErrNotExist) || vfs.IsFull(err) { // the lock file is missing and cannot be created, so no process holds the lock
		d.lock, err = io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	if d.id, _, err = Identify(d.fs, cfg.Dir); errors.Is(err, ErrBadStore) || errors.Is(err, fs.ErrNotExist) {
		d.id, err = storeOfSegments(d.fs, d.segmentsDir()) // skipping the identity file's version check is safe, because each segment has its own version
	}
	if err != nil {
		return nil, err
	}
	return d, d.recover()
}

// salvaging wraps a file system so that a partly destroyed store can still be opened. It reports an unreadable
// identity or tombstones file as missing, and a missing directory as empty. It always reports the index file (a
// cache of the segment footers) as missing, so that verifying a backup reads every footer.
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
