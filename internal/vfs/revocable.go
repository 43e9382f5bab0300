package vfs

import (
	"io"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Revocable is a file system whose use can be ended at any time, whatever its users are doing.
// Afterwards they hold nothing open, and cannot touch what is later mounted at the same path.
// It also measures the calls that pass through it.
type Revocable struct {
	fs    FS
	meter meter

	mu      sync.Mutex
	revoked bool
	files   map[*revocableFile]struct{}
	locks   map[*revocableLock]struct{}
	running sync.WaitGroup // calls that may change or open something
}

// NewRevocable returns a Revocable that passes all calls to fsys.
func NewRevocable(fsys FS) *Revocable {
	return &Revocable{fs: fsys, files: map[*revocableFile]struct{}{}, locks: map[*revocableLock]struct{}{}}
}

// Revoke makes all later calls fail with fs.ErrClosed, and returns without waiting for the drive.
// The channel is closed once all files are closed. Locks are released last, when no call is running any
// more, so that whoever takes one next cannot be overtaken by a write that hung.
func (r *Revocable) Revoke() <-chan struct{} {
	r.mu.Lock()
	r.revoked = true
	r.mu.Unlock()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		r.running.Wait()
		r.mu.Lock()
		files, locks := slices.Collect(maps.Keys(r.files)), slices.Collect(maps.Keys(r.locks))
		r.mu.Unlock()
		for _, f := range files {
			_ = f.Close() // nothing that was not synced is relied on
		}
		for _, l := range locks {
			_ = l.Close() // it is released even if this fails
		}
	}()
	return closed
}

// TakeActivity describes the calls since the previous call of TakeActivity.
func (r *Revocable) TakeActivity() Activity { return r.meter.take() }

// begin admits a call, which must then call r.running.Done.
func (r *Revocable) begin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.revoked {
		r.running.Add(1)
	}
	return !r.revoked
}

func guarded[T any](r *Revocable, call func() (T, error)) (none T, _ error) {
	if !r.begin() {
		return none, fs.ErrClosed
	}
	defer r.running.Done()
	defer r.meter.end(r.meter.begin(transfer{}))
	return call()
}

func (r *Revocable) do(call func() error) error { return r.doTransfer(transfer{}, call) }

func (r *Revocable) doTransfer(t transfer, call func() error) error {
	if !r.begin() {
		return fs.ErrClosed
	}
	defer r.running.Done()
	defer r.meter.end(r.meter.begin(t))
	return call()
}

func (r *Revocable) open(open func() (File, error)) (File, error) {
	return guarded(r, func() (File, error) {
		inner, err := open()
		if err != nil {
			return nil, err
		}
		f := &revocableFile{File: inner, of: r}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.files[f] = struct{}{}
		return f, nil
	})
}

// Create implements FS.
func (r *Revocable) Create(name string, mode Mode) (File, error) {
	return r.open(func() (File, error) { return r.fs.Create(name, mode) })
}

// Open implements FS.
func (r *Revocable) Open(name string) (File, error) {
	return r.open(func() (File, error) { return r.fs.Open(name) })
}

// OpenWrite implements FS.
func (r *Revocable) OpenWrite(name string) (File, error) {
	return r.open(func() (File, error) { return r.fs.OpenWrite(name) })
}

// Rename implements FS.
func (r *Revocable) Rename(from, to string) error {
	return r.do(func() error { return r.fs.Rename(from, to) })
}

// Remove implements FS.
func (r *Revocable) Remove(name string) error { return r.do(func() error { return r.fs.Remove(name) }) }

// Mkdir implements FS.
func (r *Revocable) Mkdir(name string) error { return r.do(func() error { return r.fs.Mkdir(name) }) }

// SyncDir implements FS.
func (r *Revocable) SyncDir(name string) error {
	return r.do(func() error { return r.fs.SyncDir(name) })
}

// ReadDir implements FS.
func (r *Revocable) ReadDir(name string) ([]Entry, error) {
	return guarded(r, func() ([]Entry, error) { return r.fs.ReadDir(name) })
}

// Stat implements FS.
func (r *Revocable) Stat(name string) (Info, error) {
	return guarded(r, func() (Info, error) { return r.fs.Stat(name) })
}

// Space implements FS.
func (r *Revocable) Space(name string) (Space, error) {
	return guarded(r, func() (Space, error) { return r.fs.Space(name) })
}

// Lock implements FS.
func (r *Revocable) Lock(name string) (io.Closer, error) {
	return guarded(r, func() (io.Closer, error) {
		inner, err := r.fs.Lock(name)
		if err != nil {
			return nil, err
		}
		l := &revocableLock{of: r, release: sync.OnceValue(inner.Close)}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.locks[l] = struct{}{}
		return l, nil
	})
}

// ApplyFrees passes the call on, if the file system has it.
func (r *Revocable) ApplyFrees(dir string) {
	if f, ok := r.fs.(interface{ ApplyFrees(dir string) }); ok && r.begin() {
		defer r.running.Done()
		f.ApplyFrees(dir)
	}
}

type revocableLock struct {
	of      *Revocable
	release func() error
}

func (l *revocableLock) Close() error {
	l.of.mu.Lock()
	delete(l.of.locks, l)
	l.of.mu.Unlock()
	return l.release()
}

// revocableFile does not guard reads: they change nothing, and fail once the file is closed.
type revocableFile struct {
	File
	of       *Revocable
	unsynced atomic.Int64 // bytes written since the last sync began
}

func (f *revocableFile) Close() error {
	f.of.mu.Lock()
	delete(f.of.files, f)
	f.of.mu.Unlock()
	return f.File.Close()
}

func (f *revocableFile) ReadAt(b []byte, off int64) (int, error) {
	defer f.of.meter.end(f.of.meter.begin(transfer{read: len(b)}))
	return f.File.ReadAt(b, off)
}

func (f *revocableFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.of.doTransfer(transfer{written: len(b)}, func() (err error) {
		n, err = f.File.WriteAt(b, off)
		return err
	})
	f.unsynced.Add(int64(n))
	return n, err
}

func (f *revocableFile) WriteBuffers(buffers [][]byte, off int64) error {
	var t transfer
	for _, b := range buffers {
		t.written += len(b)
	}
	defer f.unsynced.Add(int64(t.written))
	return f.of.doTransfer(t, func() error { return f.File.WriteBuffers(buffers, off) })
}

func (f *revocableFile) Allocate(start, end int64) error {
	return f.of.do(func() error { return f.File.Allocate(start, end) })
}

func (f *revocableFile) Punch(start, end int64) error {
	return f.of.do(func() error { return f.File.Punch(start, end) })
}

func (f *revocableFile) Truncate(size int64) error {
	return f.of.do(func() error { return f.File.Truncate(size) })
}

func (f *revocableFile) Sync() error {
	return f.of.doTransfer(transfer{sync: true, flushed: f.unsynced.Swap(0)}, f.File.Sync)
}

func (f *revocableFile) Medium() (Medium, error) {
	return guarded(f.of, func() (Medium, error) { return MediumOf(f.File) })
}

func (f *revocableFile) AwaitReadAhead(start, end int64) {
	defer f.of.meter.end(f.of.meter.begin(transfer{read: int(end - start)}))
	AwaitReadAhead(f.File, start, end)
}

func (f *revocableFile) Uncached(offset int64) bool { return Uncached(f.File, offset) }
func (f *revocableFile) ReadAhead(start, end int64) { ReadAhead(f.File, start, end) }
func (f *revocableFile) Evict(start, end int64)     { Evict(f.File, start, end) }
