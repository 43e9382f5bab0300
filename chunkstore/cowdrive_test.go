package chunkstore_test

import (
	"path"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// cowDrive simulates the worst case of a copy-on-write file system such as Btrfs. Punching a hole succeeds but
// frees nothing, so a file occupies its whole length. When the drive is full, even overwrites fail.
type cowDrive struct {
	*vfs.Fault
	mem      *vfs.Mem
	capacity int64
	foreign  atomic.Int64 // bytes used by other files and by snapshots
	snapshot atomic.Bool  // if set, a snapshot keeps the space of removed segment files in use
}

func newCowDrive(mem *vfs.Mem, capacity int64) *cowDrive {
	d := &cowDrive{mem: mem, capacity: capacity}
	d.Fault = &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && d.free() <= 0 {
			return syscall.ENOSPC
		}
		if op.Kind == vfs.OpRemove && d.snapshot.Load() && strings.HasSuffix(op.Name, ".segment") {
			d.foreign.Add(lengths(mem, op.Name))
		}
		return nil
	}}
	return d
}

func (d *cowDrive) free() int64 { return max(0, d.capacity-d.foreign.Load()-lengths(d.mem, storeDir)) }

func (d *cowDrive) Space(string) (vfs.Space, error) {
	return vfs.Space{Capacity: d.capacity, Free: d.free(), FileSystem: vfs.Btrfs}, nil
}

// lengths returns the length of a file, or the total length of all files below a directory.
func lengths(mem *vfs.Mem, name string) (total int64) {
	entries, err := mem.ReadDir(name)
	if err != nil {
		if f, err := mem.Open(name); err == nil {
			total, _ = f.Size()
		}
	}
	for _, e := range entries {
		total += lengths(mem, path.Join(name, e.Name))
	}
	return total
}
