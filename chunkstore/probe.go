package chunkstore

import (
	"errors"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments. The space of a deleted chunk is freed by punching a hole in its
// segment, or by compaction, which copies the remaining chunks elsewhere and deletes the segment. This file finds
// out which ways of writing and freeing space work on a drive.

// capabilities describes the optional features and the behavior of the file system that holds a store.
type capabilities struct {
	direct   bool // writes can bypass the page cache
	allocate bool // space should be preallocated, which helps only with direct writes
	punch    bool // holes can be punched in files

	holesFree   bool // punching a hole reliably frees space; if false, only compaction frees the space of deleted chunks
	fullAtSync  bool // a sync can fail merely because the file system is full
	copyOnWrite bool // overwriting data needs free space; see spare.go
}

// probe determines the file system's capabilities and the drive's speed by experimenting with a temporary file.
func (d *Disk) probe() error {
	name := path.Join(d.cfg.Dir, probeName)
	space, err := d.fs.Space(d.cfg.Dir)
	if err != nil {
		space.FileSystem = vfs.Unknown
	}
	can, err := d.tryProbe(name, vfs.Direct)
	if vfs.IsFull(err) && d.Fenced() == nil && releaseSpare(d.fs, d.cfg.Dir) {
		can, err = d.tryProbe(name, vfs.Direct)
	}
	if err != nil && d.Fenced() == nil {
		// Some file systems accept O_DIRECT when a file is opened, but then fail the write.
		can, err = d.tryProbe(name, vfs.Buffered)
	}
	if err != nil {
		return err
	}
	d.adapt(can, space.FileSystem)
	d.log.Debug("file system capabilities", "type", space.FileSystem, "direct", d.can.direct, "allocate", d.can.allocate, "punch", d.can.punch)
	if d.medium.get() != vfs.Fast {
		d.log.Info("drive syncs slowly; using long writes and read-ahead", "dir", d.cfg.Dir, "medium", d.medium.get())
	}
	return nil
}

// adapt sets d.can from the results of the probe and from what is known about this type of file system.
func (d *Disk) adapt(can capabilities, kind vfs.FileSystem) {
	can.holesFree, can.fullAtSync, can.copyOnWrite = can.punch && kind.HolesFreeSpace(), !kind.HolesFreeSpace(), kind.CopyOnWrite()
	// On a copy-on-write file system such as Btrfs, preallocated space becomes one contiguous allocation, which
	// the file system can free only as a whole, after all chunks in it are deleted. So do not preallocate there.
	can.allocate = can.allocate && !kind.CopyOnWrite()
	d.can = can
	if !can.holesFree && d.reserve() > 0 {
		// Only compaction frees space on this file system, and it must copy a segment's undeleted chunks before it
		// can delete the segment. On a full drive, the only space for those copies is the reserve
		// (DiskConfig.ReserveBytes). So limit the segment size to two thirds of the reserve.
		d.segmentUnits = min(d.segmentUnits, uint32(min(max(d.reserve()/3*2, minSegmentBytes), maxSegmentBytes)/unitSize))
	}
}

func (d *Disk) tryProbe(name string, mode vfs.Mode) (can capabilities, err error) {
	if err := d.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return can, err
	}
	f, err := d.fs.Create(name, mode)
	if err != nil {
		return can, err
	}
	_, err = f.WriteAt(vfs.AlignedBuffer(2*unitSize), 0)
	full := vfs.IsFull(err)
	if full {
		err = nil // a full drive does not mean that this write mode is unsupported
	}
	can.direct = f.Direct()
	can.allocate = can.direct && (full || f.Allocate(0, 4*unitSize) == nil)
	punched := f.Punch(0, unitSize)
	can.punch = punched == nil || vfs.IsFull(punched)
	var measured vfs.Medium
	if err == nil && !full {
		if measured, err = vfs.MediumOf(f); vfs.IsFull(err) {
			err = nil // do not fence the drive: the sync failed for lack of space, and only data of the probe file was lost
		} else if err != nil {
			err = d.raiseFence(err)
		}
	}
	d.medium.open(d.cfg.Type, measured)
	closeErr := f.Close()
	removeErr := d.fs.Remove(name) // also after a failure, because the file holds no data
	return can, errors.Join(err, closeErr, removeErr)
}

// mode returns the I/O mode for writing segments.
func (d *Disk) mode() vfs.Mode {
	if d.can.direct {
		return vfs.Direct
	}
	return vfs.Buffered
}
