// Package snapshot stores a server's rows and its Raft snapshots on disk. The rows are the key-value pairs of the
// state machine, and are kept in a Pebble database. This package does not interpret them.
//
// After any crash, the database and each snapshot are consistent. A completed snapshot survives a crash, unless a
// newer snapshot has replaced it. A restore either reproduces the snapshot exactly, or fails.
package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// A State manages the directory that holds this server's rows:
//
//	state-00000001/   a complete Pebble database; the one with the highest number is current
//	building/         a database that a restore is still creating
//
// A restore fills and syncs building/, renames it to the next number, and syncs the parent directory. Only then
// does it remove the old database. A crash at any point therefore leaves either the old rows or the new rows,
// never a mixture. OpenState removes any leftovers.
//
// Pebble's write-ahead log is disabled, because the Raft log serves the same purpose. A crash loses the writes
// that were only in memory, and replaying the Raft log restores them.
type State struct {
	cfg StateConfig
	fs  vfs.FS // wraps cfg.FS, and refuses changes once the database has failed

	mu      sync.Mutex
	current *Database // nil once the State is closed

	dead        atomic.Bool     // the database has had a fatal error; see fatal.go
	alive       context.Context //nolint:containedctx // canceled when the database fails; its cause is the database's error
	cancelAlive context.CancelCauseFunc
	locks       locks
}

// StateConfig configures a State. All exported fields except CacheBytes and FailIfFull are required.
type StateConfig struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	// CacheBytes is the size of Pebble's block cache. The default is the CacheSize that Options sets.
	CacheBytes int64

	// Fail is called with the reason when the database becomes unusable. It may be called from any goroutine.
	Fail func(error)

	// Follows checks that `next`, a database that was restored from a snapshot, may replace `now`, the current
	// database. `index` is the snapshot's log index. Follows returns an error in two cases:
	//
	//   - The log entries up to that index have not all been applied to the restored database.
	//   - The restored database lacks the result of a recent command that was applied to the current database. The
	//     two databases were then built from logs that have diverged.
	Follows func(now, next pebble.Reader, index uint64) error

	// FailIfFull makes a lack of space or file descriptors a disk fault. By default, flushes and compactions are retried.
	FailIfFull bool

	stall writeStall // set only by Build
}

// Database is a reference-counted Pebble database. After a restore, the old Database stays open until its readers,
// and any snapshot that is being taken of it, have released it.
type Database struct {
	*pebble.DB
	state *State
	cache *pebble.Cache
	// lock is the lock on the database's directory. Pebble would normally take this lock, and release it only when
	// the database is closed. A failed database is never closed, so the State takes and releases the lock itself.
	lock   *pebble.Lock
	fs     vfs.FS
	path   string
	number uint64
	// sums holds the checksums of the SSTables in the last snapshot, so that the next snapshot need not compute
	// them again. Only the goroutine that takes snapshots uses it.
	sums  map[string]fileSum
	users int  // the number of Acquire calls without a matching Release; guarded by state.mu
	old   bool // a restore has replaced the database, so it is deleted when no user is left; guarded by state.mu
	idle  *sync.Cond

	cacheHold sync.Mutex // held while a call of State.HoldCache is in effect, so that only one is in effect at a time
}

const (
	statePrefix  = "state-"
	buildingName = "building"
)

// OpenState opens the newest database in cfg.Dir, or creates an empty database if there is none.
func OpenState(cfg StateConfig) (*State, error) {
	if err := disk.MakeDir(cfg.FS, cfg.Dir); err != nil {
		return nil, err
	}
	s := &State{cfg: cfg}
	s.alive, s.cancelAlive = context.WithCancelCause(context.Background())
	s.fs = lockingFS{guardedFS{cfg.FS, &s.dead}, &s.locks}
	number, err := s.sweep()
	if err != nil {
		return nil, fmt.Errorf("sweep state: %w", err)
	}
	s.current, err = s.open(number)
	return s, err
}

// sweep removes building/ and all databases except the newest. It returns the number of the newest database, or 1
// if there is none yet.
func (s *State) sweep() (newest uint64, err error) {
	names, err := s.fs.List(s.cfg.Dir)
	if err != nil {
		return 0, err
	}
	newest = 1
	for _, name := range names {
		newest = max(newest, stateNumber(name))
	}
	for _, name := range names {
		if n := stateNumber(name); name == buildingName || n != 0 && n != newest {
			if err := s.fs.RemoveAll(filepath.Join(s.cfg.Dir, name)); err != nil {
				return 0, err
			}
		}
	}
	return newest, nil
}

func stateNumber(name string) uint64 {
	n, ok := numbered(name, statePrefix)
	if !ok {
		return 0
	}
	return n
}

func (s *State) path(number uint64) string {
	return filepath.Join(s.cfg.Dir, fmt.Sprintf("%s%08x", statePrefix, number))
}

func (s *State) open(number uint64) (*Database, error) {
	path := s.path(number)
	if err := s.fs.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	lock, err := pebble.LockDirectory(path, s.fs)
	if err != nil {
		return nil, err
	}
	retries := &retryFS{FS: s.fs, log: s.cfg.Log}
	opts := Options(retries)
	opts.Lock, opts.Cache = lock, pebble.NewCache(cmp.Or(s.cfg.CacheBytes, opts.CacheSize))
	// A small cache implies that memory is scarce. Limit the total size of the memtables that wait for a flush to
	// twice the cache size, but allow at least four memtables.
	opts.MemTableStopWritesThreshold = min(opts.MemTableStopWritesThreshold, max(4, int(2*opts.Cache.MaxSize()/int64(opts.MemTableSize))))
	defer func() {
		// After a fatal error, keep the reference to the cache. openPebble may have returned early, while
		// pebble.Open is still running in another goroutine and using the cache.
		if !s.HasFailed() {
			opts.Cache.Unref() // the database holds its own reference
		}
	}()
	opts.EventListener = &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
		s.cfg.Fail(disk.ReadError("rows: "+info.Path, info.Details))
	}, BackgroundError: func(err error) {
		// A full disk or a lack of file descriptors does not fail the database, because Pebble retries background
		// work, and the unflushed rows can still be rebuilt from the Raft log. Corruption is ignored here, because
		// DataCorruption above reports it. Any other error is a disk fault.
		exhausted := disk.IsFull(err) || disk.IsOutOfFiles(err)
		switch {
		case exhausted && !s.cfg.FailIfFull:
			retries.failed(err)
		case s.building():
			opts.Logger.Fatalf("%v", err) // this also ends the retries
		case !errors.Is(err, pebble.ErrCorruption):
			s.cfg.Fail(fmt.Errorf("%w: rows: %w", disk.ErrFault, err))
		}
	}}
	if s.building() {
		opts.EventListener.WriteStallBegin = s.cfg.stall.begin
		opts.EventListener.WriteStallEnd = s.cfg.stall.end
	}
	db, err := s.openPebble(path, opts)
	if err != nil {
		return nil, errors.Join(openError(fmt.Errorf("open state %s: %w", path, err)), lock.Close())
	}
	return &Database{DB: db, state: s, cache: opts.Cache, lock: lock, fs: s.fs, path: path, number: number, idle: sync.NewCond(&s.mu)}, nil
}

// openError classifies an error from pebble.Open. Pebble does not report a missing or unparsable file as
// corruption, so openError recognizes these two cases itself, and reports them as damage (disk.ErrDamaged). It
// assumes that a file is unparsable whenever err is neither an operating system error nor the result of an earlier
// fatal error.
func openError(err error) error {
	var errno syscall.Errno
	if errors.Is(err, os.ErrNotExist) || !errors.As(err, &errno) && !errors.Is(err, errDatabaseFailed) && !disk.IsRefusal(err) {
		return disk.ReadError("rows", err)
	}
	return RowsError(err)
}

// DB returns the current database without locking or reference counting. Only the goroutine that calls Restore may
// call DB, because Restore replaces the database. Other goroutines must use Acquire.
func (s *State) DB() *pebble.DB { return s.current.DB }

// MarkFailed marks the database as failed, for example after a call into Pebble has panicked. A failed database is
// never closed, because Pebble's internal mutexes may still be locked, and closing the database would then hang.
func (s *State) MarkFailed() { s.failWith(errDatabaseFailed) }

// HasFailed reports whether the database has failed.
func (s *State) HasFailed() bool { return s.dead.Load() }

// Acquire returns the current database, which the caller must pass to Release. It returns false once the State is
// closed.
func (s *State) Acquire() (*Database, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil {
		return nil, false
	}
	s.current.users++
	return s.current, true
}

// Release releases a database that Acquire has returned.
func (s *State) Release(d *Database) {
	s.mu.Lock()
	d.users--
	last := d.old && d.users == 0
	d.idle.Broadcast()
	s.mu.Unlock()
	if last {
		d.discard()
	}
}

// Flush starts writing the memtables to disk, and does not wait for the result. Pebble retries a failed flush.
func (s *State) Flush() {
	d, ok := s.Acquire()
	if !ok {
		return
	}
	defer s.Release(d)
	if !s.HasFailed() {
		_, _ = d.DB.AsyncFlush()
	}
}

// EmptyCache evicts all blocks from the block cache.
func (s *State) EmptyCache() {
	d, ok := s.Acquire()
	if !ok {
		return
	}
	defer s.Release(d)
	release := d.cache.Reserve(int(d.cache.MaxSize())) // reserving the whole capacity evicts every block
	release()
}

func (d *Database) close() error {
	return errors.Join(d.state.callUnlessFailed(d.DB.Close), d.lock.Close())
}

// discard closes and deletes a replaced database that has no more users. Errors are ignored, because the next
// OpenState removes the directory.
func (d *Database) discard() {
	_ = d.close()
	_ = d.fs.RemoveAll(d.path)
}

// Restore replaces the current database with the contents of a snapshot.
func (s *State) Restore(from *Reader) error {
	if err := s.replace(from.Index(), from.linkTo); err != nil {
		return err
	}
	s.current.sums = from.snapshot.manifest.tables()
	return nil
}

// replace builds a new database and makes it the current one. fill must create and sync that database in dir,
// which does not exist yet. All log entries up to index must have been applied to that database.
func (s *State) replace(index uint64, fill func(dir string) error) error {
	building := filepath.Join(s.cfg.Dir, buildingName)
	if err := s.fs.RemoveAll(building); err != nil {
		return err
	}
	err := fill(building)
	if err == nil {
		err = s.validate(building, index)
	}
	if err != nil {
		return errors.Join(err, s.fs.RemoveAll(building))
	}
	number := s.current.number + 1 // only this goroutine changes s.current
	path := s.path(number)
	if err := s.fs.Rename(building, path); err != nil {
		return err
	}
	next, err := s.syncAndOpen(number)
	if err != nil {
		return errors.Join(err, s.fs.RemoveAll(path)) // keep using the old database
	}
	s.mu.Lock()
	last := s.current
	s.current, last.old = next, true
	unused := last.users == 0
	s.mu.Unlock()
	if unused {
		last.discard()
	}
	return nil
}

// validate opens the database at path, checks it with StateConfig.Follows, and closes it.
func (s *State) validate(path string, index uint64) error {
	db, err := s.openPebble(path, Options(s.fs))
	if err != nil {
		return RowsError(err)
	}
	err = s.cfg.Follows(s.current.DB, db, index)
	return errors.Join(err, s.callUnlessFailed(db.Close))
}

// syncAndOpen makes the rename of a new database durable, and then opens the database.
func (s *State) syncAndOpen(number uint64) (*Database, error) {
	if err := disk.SyncDir(s.fs, s.cfg.Dir); err != nil {
		return nil, err
	}
	return s.open(number)
}

// closeFlushTimeout limits how long Close waits for the final flush, which may never finish on a full disk. The
// unflushed rows are also in the Raft log, so a longer wait is not worthwhile.
const closeFlushTimeout = 3 * time.Second

// Close makes further calls of Acquire fail, waits for the current users, and closes the database. It flushes the
// memtables first, so that the next start does not have to replay the Raft log.
func (s *State) Close() error {
	err := s.closeCurrent()
	if s.HasFailed() {
		return s.locks.release() // the failure has already been reported
	}
	return err
}

func (s *State) closeCurrent() error {
	s.mu.Lock()
	d := s.current
	s.current = nil
	for d != nil && d.users > 0 {
		d.idle.Wait()
	}
	s.mu.Unlock()
	if d == nil || s.HasFailed() {
		return nil
	}
	if flushed, err := d.DB.AsyncFlush(); err == nil {
		timer := time.NewTimer(closeFlushTimeout)
		defer timer.Stop()
		select {
		case <-flushed:
		case <-timer.C:
		case <-s.alive.Done():
		}
	}
	return d.close()
}

// pebbleFormat is the on-disk format that all releases so far use. It names one specific format instead of
// Pebble's newest, so that a release with a newer Pebble library still writes files that older releases can read.
// If a future cluster version needs a newer format, upgrade the database to that format when it is opened. Do not
// upgrade it while applying the log entry that raises the cluster version.
const pebbleFormat = pebble.FormatValueSeparation

// Options returns the Pebble options for a database of rows on fs.
func Options(fs vfs.FS) *pebble.Options {
	opts := &pebble.Options{
		FS:                          fs,
		DisableWAL:                  true,
		FormatMajorVersion:          pebbleFormat,
		CacheSize:                   64 << 20,
		MemTableSize:                4 << 20, // small, because even an idle database keeps two memtables in memory
		MemTableStopWritesThreshold: 32,
		MaxOpenFiles:                256,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
		Logger:                      pebbleLog{func(err error) { panic(err) }, slog.New(slog.DiscardHandler)}, // for callers without a State, such as read-only tools; State replaces this logger
	}
	for i := range opts.Levels {
		opts.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	return opts
}

// RowsError wraps err in disk.ErrDamaged if it is a Pebble corruption error, and returns other errors unchanged.
// In particular, a row that passes Pebble's checksum but cannot be decoded does not count as damage, because such
// a row is intact and was written by a different release. The remedy for damage is to replace this node's database
// with a copy from another node, and that copy would contain the same row.
func RowsError(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		return disk.ReadError("rows", err)
	}
	return err
}
