package chunkstore

import (
	"errors"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// abilities are what the file system under a store can do besides the usual.
type abilities struct {
	direct   bool // writes around the page cache
	allocate bool // room ahead of writes; pays with direct writes only
	punch    bool // holes

	holesFree   bool // every hole frees its space; otherwise only compaction is sure to
	fullAtSync  bool // a sync may fail only because the file system is full
	copyOnWrite bool // overwriting takes space, see spare.go
}

// probe finds out what the file system can do, by trying.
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
		// Some file systems take the flag and refuse the write.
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

// adapt combines what was tried with what is known about the type of the file system.
func (d *Disk) adapt(can abilities, kind vfs.FileSystem) {
	can.holesFree, can.fullAtSync, can.copyOnWrite = can.punch && kind.HolesFreeSpace(), !kind.HolesFreeSpace(), kind.CopyOnWrite()
	// Preallocated space is one extent, all of which Btrfs keeps until its last chunk is deleted.
	can.allocate = can.allocate && !kind.CopyOnWrite()
	d.can = can
	if !can.holesFree && d.cfg.ReserveBytes > 0 {
		// On a full drive, the live chunks of a segment must fit into the reserve.
		d.segmentUnits = min(d.segmentUnits, uint32(min(max(d.cfg.ReserveBytes/3*2, minSegmentBytes), maxSegmentBytes)/unitSize))
	}
}

func (d *Disk) tryProbe(name string, mode vfs.Mode) (can abilities, err error) {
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
		err = nil // it wants for room, not for the ability
	}
	can.direct = f.Direct()
	can.allocate = can.direct && (full || f.Allocate(0, 4*unitSize) == nil)
	punched := f.Punch(0, unitSize)
	can.punch = punched == nil || vfs.IsFull(punched)
	var measured vfs.Medium
	if err == nil && !full {
		if measured, err = vfs.MediumOf(f); vfs.IsFull(err) {
			err = nil // nothing but the probe was lost
		} else if err != nil {
			err = d.raiseFence(err)
		}
	}
	d.medium.open(d.cfg.Type, measured)
	return can, errors.Join(err, f.Close(), d.fs.Remove(name))
}

// mode is how segments are written.
func (d *Disk) mode() vfs.Mode {
	if d.can.direct {
		return vfs.Direct
	}
	return vfs.Buffered
}
