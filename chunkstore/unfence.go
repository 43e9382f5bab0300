package chunkstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// A fence is lifted in this order: RenewFence, DropCache, reading every chunk, Detach, Reopen, healing, and
// RemoveFence. The marker file exists from the first step to the last, so a crash leaves the store fenced.

// RenewFence writes the marker file of the fenced store in dir again, because the failure may have prevented that. It
// reads the file back from the drive, and so also tests whether the drive works now.
func RenewFence(fsys vfs.FS, dir string, reason error) error {
	name, text := path.Join(dir, fencedName), markerText(reason)
	if err := writeSmall(fsys, dir, fencedName, text); err != nil {
		return err
	}
	if err := withFile(fsys, name, vfs.DropCache); err != nil {
		return err
	}
	read, err := readSmall(fsys, name, maxReasonSize)
	if err == nil && !bytes.Equal(read, text) {
		return fmt.Errorf("%s does not contain what was just written", name)
	}
	return err
}

// DropCache makes later reads of a fenced store come from the drive. After a failed sync, the page cache may hold
// data that the drive never stored.
func (d *Disk) DropCache(ctx context.Context) error {
	return d.eachDataFile(ctx, func(f vfs.File) error {
		// The kernel keeps dirty pages, so write them first. The first sync may report an old failure. The second
		// proves nothing about the data, but the caller is about to verify that.
		if f.Sync() != nil {
			if err := f.Sync(); err != nil {
				return err
			}
		}
		return vfs.DropCache(f)
	})
}

// Reopen opens a fenced store again, and ignores its marker file. The channel of Detach must have been closed. As
// after a crash, the result has only what is on the drive, and puts new chunks into new segments.
func (d *Disk) Reopen(ctx context.Context) (*Disk, error) {
	cfg := d.cfg
	cfg.ID = d.id
	cfg.Make = false
	cfg.ReserveBytes = d.reserve()
	// The kernel skips the pages that a reader is using, so drop the cache again now that there is none.
	fresh, err := lockAndRecover(cfg, func(fresh *Disk) error { return fresh.eachDataFile(ctx, vfs.DropCache) })
	if err != nil {
		return nil, err
	}
	return fresh, nil
}

// RemoveFence removes the marker file of a store that Reopen has returned, unless the store has failed again.
func (d *Disk) RemoveFence() error {
	if err := d.removeMarker(); err != nil {
		return d.raiseFence(err)
	}
	return nil
}

func (d *Disk) removeMarker() error {
	d.fence.marker.Lock()
	defer d.fence.marker.Unlock()
	if err := d.Fenced(); err != nil {
		return err
	}
	if err := d.fs.Remove(path.Join(d.cfg.Dir, fencedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.fs.SyncDir(d.cfg.Dir)
}

// eachDataFile calls do for each file that decides which chunks the store has.
func (d *Disk) eachDataFile(ctx context.Context, do func(vfs.File) error) error {
	entries, err := d.fs.ReadDir(d.segmentsDir())
	if err != nil {
		return err
	}
	names := []string{path.Join(d.cfg.Dir, tombstonesName), path.Join(d.cfg.Dir, indexName)}
	for _, e := range entries {
		if _, ok := parseSegmentName(e.Name); ok {
			names = append(names, path.Join(d.segmentsDir(), e.Name))
		}
	}
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := withFile(d.fs, name, do); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func withFile(fsys vfs.FS, name string, do func(vfs.File) error) error {
	f, err := fsys.OpenWrite(name)
	if err != nil {
		return err
	}
	return errors.Join(do(f), f.Close())
}
