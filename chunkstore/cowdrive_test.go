package chunkstore_test

import (
	"path"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// cowDrive is the worst case of Btrfs: a hole succeeds and frees nothing, so a file takes its whole
// length, and on a full drive even an overwrite fails.
type cowDrive struct {
	*vfs.Fault
	mem      *vfs.Mem
	capacity int64
	foreign  atomic.Int64 // bytes of other files and of snapshots
	snapshot atomic.Bool  // removed segments keep their space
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

// lengths is the length of a file, or of all files below a directory.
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
