package metadata

import (
	"maps"
	"math/rand/v2"
	"os"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// virtualDisk is a node's disk in memory. A crash preserves everything that was synced. It loses either all
// unsynced data, or a random subset of the unsynced blocks and directory entries, regardless of the order in which
// they were written. A test can crash the disk immediately, or at a chosen future write, sync or rename.
type virtualDisk struct {
	mu     sync.Mutex // held during each change, so that a crash never splits a change
	fs     *vfs.MemFS
	log    *virtualLog
	left   int    // the number of changes until the planned crash, or 0
	crash  func() // called once at the crash, with mu held
	rng    *rand.Rand
	keeps  int  // the percentage of unsynced data that survived the crash
	solid  bool // a crash only kills the process, so all written data survives
	frozen *virtualDisk
}

func newVirtualDisk(rng *rand.Rand) *virtualDisk {
	return &virtualDisk{fs: vfs.NewCrashableMem(), log: newVirtualLog(), rng: rng}
}

func (d *virtualDisk) openLog(path string, create bool) (journal.File, error) {
	o := &openVirtualLog{disk: d}
	var made bool
	o.read(func(r *logRows) { made = r.made })
	switch {
	case made:
		return o, nil
	case !create:
		return nil, disk.Damaged(path, os.ErrNotExist)
	}
	return o, o.change(func(r *logRows) { r.made = true })
}

// crashAfter plans a crash just before the n-th change from now. The crash calls what.
func (d *virtualDisk) crashAfter(n int, what func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.frozen == nil {
		d.left, d.crash = n, what
	}
}

// crashNow crashes the disk and calls what, unless the disk has already crashed.
func (d *virtualDisk) crashNow(what func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.frozen == nil {
		d.crash = what
		d.freeze()
	}
}

func (d *virtualDisk) freeze() {
	d.left = 0
	d.keeps = max(0, d.rng.IntN(200)-99) // 0 in half of the crashes
	if d.solid {
		d.keeps = 100
	}
	d.frozen = d.clone()
	d.crash()
}

// clone returns the disk as a crash at this moment would leave it.
func (d *virtualDisk) clone() *virtualDisk {
	left := d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: d.keeps, RNG: d.rng})
	return &virtualDisk{fs: left, log: d.log.durable(), rng: d.rng, solid: d.solid}
}

// copy returns a copy of the disk that includes unsynced data, like a VM snapshot.
func (d *virtualDisk) copy() *virtualDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.frozen != nil {
		return d.frozen.copy()
	}
	keeps := d.keeps
	defer func() { d.keeps = keeps }()
	d.keeps = 100
	return d.clone()
}

// after returns the disk as the crash left it, and whether only some of the unsynced data survived. The crashed
// process may still write to d, which does not affect the returned disk.
func (d *virtualDisk) after() (left *virtualDisk, torn bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.frozen, d.keeps > 0 && d.keeps < 100
}

// change runs one modification of the disk, and first triggers the planned crash if it is due.
func (d *virtualDisk) change(do func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		if d.left--; d.left == 0 {
			d.freeze()
		}
	}
	return do()
}

// virtualFS passes every modification through virtualDisk.change.
type virtualFS struct {
	vfs.FS
	d *virtualDisk
}

func (f virtualFS) file(open func() (vfs.File, error)) (file vfs.File, err error) {
	err = f.d.change(func() error {
		file, err = open()
		return err
	})
	if err != nil {
		return nil, err
	}
	return virtualFile{file, f.d}, nil
}

func (f virtualFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.Create(name, c) })
}

func (f virtualFS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.ReuseForWrite(old, name, c) })
}

func (f virtualFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, c, o...) })
}

func (f virtualFS) OpenDir(name string) (vfs.File, error) {
	file, err := f.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return virtualFile{file, f.d}, nil
}

func (f virtualFS) Link(old, name string) error {
	return f.d.change(func() error { return f.FS.Link(old, name) })
}

func (f virtualFS) Remove(name string) error {
	return f.d.change(func() error { return f.FS.Remove(name) })
}

func (f virtualFS) RemoveAll(name string) error {
	return f.d.change(func() error { return f.FS.RemoveAll(name) })
}

func (f virtualFS) Rename(old, name string) error {
	return f.d.change(func() error { return f.FS.Rename(old, name) })
}

func (f virtualFS) MkdirAll(dir string, mode os.FileMode) error {
	return f.d.change(func() error { return f.FS.MkdirAll(dir, mode) })
}

func (f virtualFS) Unwrap() vfs.FS { return f.FS }

type virtualFile struct {
	vfs.File
	d *virtualDisk
}

func (f virtualFile) Write(b []byte) (n int, err error) {
	err = f.d.change(func() error {
		n, err = f.File.Write(b)
		return err
	})
	return n, err
}

func (f virtualFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.d.change(func() error {
		n, err = f.File.WriteAt(b, at)
		return err
	})
	return n, err
}

func (f virtualFile) Sync() error     { return f.d.change(f.File.Sync) }
func (f virtualFile) SyncData() error { return f.d.change(f.File.SyncData) }

// virtualLog replaces the bbolt file that stores the Raft log. As in bbolt, every change is atomic and durable.
type virtualLog struct{ entries logRows }

type logRows struct {
	made        bool
	logs        map[uint64]*raft.Log
	first, last uint64
}

func newVirtualLog() *virtualLog {
	return &virtualLog{logRows{logs: map[uint64]*raft.Log{}}}
}

// durable returns the log as a crash would leave it.
func (l *virtualLog) durable() *virtualLog {
	entries := l.entries
	entries.logs = maps.Clone(entries.logs)
	return &virtualLog{entries}
}

func (r *logRows) store(logs []*raft.Log) {
	for _, l := range logs {
		entry := *l
		r.logs[l.Index] = &entry
		if r.first == 0 || l.Index < r.first {
			r.first = l.Index
		}
		r.last = max(r.last, l.Index)
	}
}

// deleteRange deletes entries, and updates first and last to the remaining range.
func (r *logRows) deleteRange(from, to uint64) {
	for i := from; i <= to; i++ {
		delete(r.logs, i)
	}
	for r.first <= r.last && r.logs[r.first] == nil {
		r.first++
	}
	for r.last >= r.first && r.logs[r.last] == nil {
		r.last--
	}
	if len(r.logs) == 0 {
		r.first, r.last = 0, 0
	}
}

// openVirtualLog is one process's handle to a virtualLog.
type openVirtualLog struct {
	disk *virtualDisk
}

var _ journal.File = (*openVirtualLog)(nil)

func (o *openVirtualLog) change(do func(*logRows)) error {
	return o.disk.change(func() error {
		do(&o.disk.log.entries)
		return nil
	})
}

func (o *openVirtualLog) read(at func(*logRows)) {
	o.disk.mu.Lock()
	defer o.disk.mu.Unlock()
	at(&o.disk.log.entries)
}

func (o *openVirtualLog) FirstIndex() (i uint64, _ error) {
	o.read(func(r *logRows) { i = r.first })
	return i, nil
}

func (o *openVirtualLog) LastIndex() (i uint64, _ error) {
	o.read(func(r *logRows) { i = r.last })
	return i, nil
}

func (o *openVirtualLog) GetLog(index uint64, l *raft.Log) (err error) {
	o.read(func(r *logRows) {
		if entry := r.logs[index]; entry != nil {
			*l = *entry
		} else {
			err = raft.ErrLogNotFound
		}
	})
	return err
}

func (o *openVirtualLog) StoreLog(l *raft.Log) error { return o.StoreLogs([]*raft.Log{l}) }

func (o *openVirtualLog) StoreLogs(logs []*raft.Log) error {
	return o.change(func(r *logRows) { r.store(logs) })
}

func (o *openVirtualLog) DeleteRange(from, to uint64) error {
	return o.change(func(r *logRows) { r.deleteRange(from, to) })
}

func (o *openVirtualLog) Close() error { return nil }
