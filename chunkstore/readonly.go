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

// A store's directory has segment files, which hold the chunks, a tombstones file, which lists the deleted chunks,
// and an identity file, which holds the store's ID. This file opens a store without changing any of them.

// OpenReadOnly opens the store in cfg.Dir for reading only, ignoring cfg.ID and cfg.Cluster. It is meant for
// reading a backup of a drive, or a damaged drive. All writes fail with ErrFenced. OpenReadOnly locks the
// directory, but works without write access. The only files that must be intact are the segments. If the
// tombstones file is missing or damaged, deleted chunks reappear.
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
		// The identity file is missing or invalid, so take the ID from the segment headers. It may be invalid
		// because it has an unknown format version. Continuing is safe even then, because each segment header has
		// its own format version, which is still checked.
		d.id, err = storeOfSegments(d.fs, d.segmentsDir())
	}
	if err != nil {
		return nil, err
	}
	return d, d.recover()
}

// salvaging wraps a file system so that a partly destroyed store can still be opened. If reading the identity file
// or the tombstones file fails with an I/O error (EIO), it reports that file as missing. It reports a missing
// directory as empty.
//
// It always reports the index file as missing. That file is a cache of the lists of chunks at the ends of the
// segments. Without the cache, opening the store reads the lists themselves, so a caller that verifies a backup of
// the drive also checks them.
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
