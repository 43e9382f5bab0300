package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	osfs "github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// This file keeps a fatal Pebble error from ending the process.
//
// Pebble treats some errors as fatal, such as a failure to write its manifest, and normally exits the process.
// Here, only the goroutine that hit the error exits. The State, which manages the registry's Pebble database, is
// marked as failed, and this copy of the registry goes out of service. The database is abandoned without being
// closed, because the goroutine that exited may have held its internal locks.
//
// The process may open the same directory again later. The remaining goroutines of the abandoned database must
// therefore no longer modify that directory; see guardedFS.

// pebbleLog implements pebble.Logger. It drops informational messages. It logs errors as warnings, because they
// come from background work that Pebble retries. It passes fatal errors to the callback `fatal`.
type pebbleLog struct {
	fatal func(error)
	log   *slog.Logger
}

func (pebbleLog) Infof(string, ...any) {}

// Errorf implements pebble.Logger.
func (l pebbleLog) Errorf(format string, args ...any) {
	l.log.Warn("registry database error", "err", fmt.Sprintf(format, args...))
}

// Fatalf implements pebble.Logger. Pebble requires that Fatalf never returns.
func (l pebbleLog) Fatalf(format string, args ...any) {
	err := fatalError{text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if cause, ok := arg.(error); ok {
			err.cause = cause
		}
	}
	l.fatal(err)
	// Goexit runs the goroutine's deferred calls. If this is one of Raft's goroutines, those calls mark it as
	// finished, so that Raft's shutdown does not wait for it forever.
	runtime.Goexit()
}

// fatalError is the message of a fatal error. It wraps the underlying error, which Pebble passes only as a format
// argument, so that callers can recognize a full disk.
type fatalError struct {
	text  string
	cause error // may be nil
}

func (e fatalError) Error() string { return e.text }
func (e fatalError) Unwrap() error { return e.cause }

// fatal handles a fatal Pebble error. It marks the State as failed and reports a disk fault.
func (s *State) fatal(err error) {
	err = fmt.Errorf("%w: rows: %w", disk.ErrFault, err)
	s.dead.Store(true)
	s.cfg.Fail(err)
	s.failWith(err)
}

func (s *State) failWith(reason error) {
	s.dead.Store(true)
	s.cancelAlive(reason)
}

// callUnlessFailed runs `call`, an operation on a Pebble database, and returns its result. If the State fails
// first, callUnlessFailed returns the reason for the failure and leaves the operation running. This is needed for
// opening and closing a database. Both wait for a flush, and would wait forever if Fatalf has ended the flushing
// goroutine.
func (s *State) callUnlessFailed(call func() error) error {
	if s.HasFailed() {
		return cmp.Or(context.Cause(s.alive), errDatabaseFailed)
	}
	done := make(chan error, 1)
	go func() {
		defer onFailedSync(s.fatal)
		done <- call()
	}()
	select {
	case err := <-done:
		return err
	case <-s.alive.Done():
		return context.Cause(s.alive)
	}
}

// onFailedSync must be deferred. It recovers from the panic with which Pebble reports that it could not sync a
// directory, and passes the error to handle.
func onFailedSync(handle func(error)) {
	p := recover()
	if err, ok := p.(error); ok && osfs.Inconclusive(err) {
		handle(err)
	} else if p != nil {
		panic(p)
	}
}

// markerFS makes a failed sync of the database's directory a fatal error if Pebble has just moved its manifest
// marker. Pebble would panic, in a goroutine of its own that onFailedSync cannot reach.
type markerFS struct {
	vfs.FS
	dir   string
	log   pebble.Logger
	moved atomic.Bool // since the last sync of dir
}

// Unwrap implements vfs.FS.
func (f *markerFS) Unwrap() vfs.FS { return f.FS }

func (f *markerFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(name, f.PathJoin(f.dir, "marker.manifest.")) {
		f.moved.Store(true)
	}
	return f.FS.Create(name, c)
}

func (f *markerFS) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil || name != f.dir {
		return dir, err
	}
	return markerDir{dir, f}, nil
}

type markerDir struct {
	vfs.File
	fs *markerFS
}

func (d markerDir) Sync() error {
	moved := d.fs.moved.Swap(false)
	err := d.File.Sync()
	if err != nil && moved {
		d.fs.log.Fatalf("move the manifest marker: %v", err)
	}
	return err
}

// openPebble opens a database whose fatal errors fail the State. It lets compactions start only after pebble.Open
// has succeeded. A failing pebble.Open closes its file cache without waiting for compactions, so any compaction
// that had already started would panic.
func (s *State) openPebble(path string, opts *pebble.Options) (*pebble.DB, error) {
	opts.Logger = pebbleLog{s.fatal, s.cfg.Log}
	opts.FS = &markerFS{FS: opts.FS, dir: path, log: opts.Logger}
	gate := &compactionGate{}
	opts.Experimental.CompactionScheduler = gate
	var db *pebble.DB
	err := s.callUnlessFailed(func() (err error) {
		if db, err = pebble.Open(path, opts); err == nil && !s.HasFailed() {
			gate.open()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return db, nil
}

// locks records the file locks that the databases of a State have taken. A failed database is never closed, so
// State.Close must release its locks instead.
type locks struct {
	mu    sync.Mutex
	taken []releaser
}

// releaser is an io.Closer that releases a file lock. Only the first call of Close has an effect.
type releaser func() error

func (r releaser) Close() error { return r() }

func (l *locks) release() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lock := range l.taken {
		err = errors.Join(err, lock.Close())
	}
	return err
}

// lockingFS is a file system that records each file lock that is taken through it.
type lockingFS struct {
	vfs.FS
	locks *locks
}

// Unwrap implements vfs.FS.
func (f lockingFS) Unwrap() vfs.FS { return f.FS }

func (f lockingFS) Lock(name string) (io.Closer, error) {
	lock, err := f.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	once := releaser(sync.OnceValue(lock.Close))
	f.locks.mu.Lock()
	defer f.locks.mu.Unlock()
	f.locks.taken = append(f.locks.taken, once)
	return once, nil
}

var errDatabaseFailed = errors.New("fatal database error")

// guardedFS is the file system through which a database accesses its directory. dead is set when the database has
// failed. From then on, guardedFS refuses to create, link, rename or remove files, or to open them for writing,
// because a new database may be using the directory. Writes to files that are already open are still allowed,
// because a new database does not use those files.
type guardedFS struct {
	vfs.FS
	dead *atomic.Bool
}

// Unwrap implements vfs.FS.
func (f guardedFS) Unwrap() vfs.FS { return f.FS }

func (f guardedFS) alive() error {
	if f.dead.Load() {
		return errDatabaseFailed
	}
	return nil
}

func (f guardedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.alive(); err != nil {
		return nil, err
	}
	return f.FS.Create(name, c)
}

func (f guardedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	if err := f.alive(); err != nil {
		return nil, err
	}
	return f.FS.OpenReadWrite(name, c, opts...)
}

func (f guardedFS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.alive(); err != nil {
		return nil, err
	}
	return f.FS.ReuseForWrite(old, name, c)
}

func (f guardedFS) Link(old, name string) error {
	if err := f.alive(); err != nil {
		return err
	}
	return f.FS.Link(old, name)
}

func (f guardedFS) Rename(old, name string) error {
	if err := f.alive(); err != nil {
		return err
	}
	return f.FS.Rename(old, name)
}

func (f guardedFS) Remove(name string) error {
	if err := f.alive(); err != nil {
		return err
	}
	return f.FS.Remove(name)
}

func (f guardedFS) RemoveAll(name string) error {
	if err := f.alive(); err != nil {
		return err
	}
	return f.FS.RemoveAll(name)
}
