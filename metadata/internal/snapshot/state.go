// Package snapshot stores a server's rows and its Raft snapshots on disk. It does not interpret the
// rows.
//
// After any crash, the rows and each snapshot are consistent and no older than the last completed
// one. A restore yields exactly the bytes of the snapshot, or fails.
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

// A State is the directory of this node's rows:
//
//	state-00000001/   a Pebble database, complete; the highest number counts
//	building/         a database a restore is still filling
//
// A restore fills building, syncs it, renames it to the next number, syncs the
// directory and only then removes the old one. A crash anywhere leaves the old
// rows or the new, never a mixture; what is left over is swept at the next open.
//
// The databases have no journal: Raft's log is one. A crash takes what was only
// in memory, and the log brings it back.
type State struct {
	cfg StateConfig
	fs  vfs.FS // cfg's, until Pebble gives up

	mu      sync.Mutex
	current *Database // nil once closed

	dead   atomic.Bool     // Pebble gave up; see fatal.go
	alive  context.Context //nolint:containedctx // ends then, with the reason
	giveUp context.CancelCauseFunc
	locks  locks
}

// StateConfig says where the rows are. Every field is required unless it says otherwise.
type StateConfig struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	// CacheBytes limits the block cache. Default: that of Options.
	CacheBytes int64

	// Fail hears why the rows cannot be used any more, whoever meets it.
	Fail func(error)

	// Follows returns an error if the next rows, which are to take the place of those of
	// now, do not have the log up to index, or lack what they should have of them.
	Follows func(now, next pebble.Reader, index uint64) error
}

// Database is one database of rows with the number of its users. Readers and a
// snapshot being written keep the old one alive through a restore.
type Database struct {
	*pebble.DB
	state  *State
	cache  *pebble.Cache
	lock   *pebble.Lock // ours, so that it can be released if Pebble gave up
	fs     vfs.FS
	path   string
	number uint64
	sums   map[string]fileSum // of the tables of the last checkpoint; that goroutine's alone
	users  int                // guarded by state.mu
	old    bool               // guarded by state.mu: close and remove after the last user
	idle   *sync.Cond

	cacheHold sync.Mutex // locked by HoldCache
}

const (
	statePrefix  = "state-"
	buildingName = "building"
)

// OpenState opens the newest rows, or empty ones if there are none.
func OpenState(cfg StateConfig) (*State, error) {
	if err := disk.MakeDir(cfg.FS, cfg.Dir); err != nil {
		return nil, err
	}
	s := &State{cfg: cfg}
	s.alive, s.giveUp = context.WithCancelCause(context.Background())
	s.fs = lockingFS{mortalFS{cfg.FS, &s.dead}, &s.locks}
	number, err := s.sweep()
	if err != nil {
		return nil, fmt.Errorf("sweep state: %w", err)
	}
	s.current, err = s.open(number)
	return s, err
}

// sweep removes everything but the newest complete database and returns its
// number, or 1 if there is none yet.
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
	opts := Options(s.fs)
	opts.Lock, opts.Cache = lock, pebble.NewCache(cmp.Or(s.cfg.CacheBytes, opts.CacheSize))
	// A small cache means little memory, so memtables that wait for a flush get at most twice its size.
	opts.MemTableStopWritesThreshold = min(opts.MemTableStopWritesThreshold, max(4, int(2*opts.Cache.MaxSize()/int64(opts.MemTableSize))))
	defer func() {
		if !s.GaveUp() { // an Open that was left behind may still use it
			opts.Cache.Unref() // the database has a reference of its own
		}
	}()
	opts.Logger = pebbleLog{s.fatal, s.cfg.Log}
	opts.EventListener = &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
		s.cfg.Fail(disk.Damagef("rows", "%s: %w", info.Path, info.Details))
	}, BackgroundError: func(err error) {
		// Pebble tries again, and rows that are not on disk yet are in the
		// log: only a disk that has room and does not write is at its end.
		if !disk.IsFull(err) && !disk.IsOutOfFiles(err) && !errors.Is(err, pebble.ErrCorruption) {
			s.cfg.Fail(fmt.Errorf("%w: rows: %w", disk.ErrFault, err))
		}
	}}
	db, err := s.openPebble(path, opts)
	if err != nil {
		return nil, errors.Join(openError(fmt.Errorf("open state %s: %w", path, err)), lock.Close())
	}
	return &Database{DB: db, state: s, cache: opts.Cache, lock: lock, fs: s.fs, path: path, number: number, idle: sync.NewCond(&s.mu)}, nil
}

// openError makes damage of an error of pebble.Open that the system did not cause. Pebble
// does not call it corruption if one of its files is missing or cannot be parsed.
func openError(err error) error {
	var errno syscall.Errno
	if errors.Is(err, os.ErrNotExist) || !errors.As(err, &errno) && !errors.Is(err, errGaveUp) && !disk.IsRefusal(err) {
		return disk.Damaged("rows", err)
	}
	return RowsError(err)
}

// DB is the current database, for whoever alone replaces it.
func (s *State) DB() *pebble.DB { return s.current.DB }

// GiveUp marks a database that cannot go on. It may hold any of its locks, so it
// is not closed any more.
func (s *State) GiveUp() { s.giveUpFor(errGaveUp) }

// GaveUp reports whether the database is one that cannot go on.
func (s *State) GaveUp() bool { return s.dead.Load() }

// Acquire returns the current database, which the caller must release, or
// false once the state is closed.
func (s *State) Acquire() (*Database, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil {
		return nil, false
	}
	s.current.users++
	return s.current, true
}

// Release ends the use of a database by one of those who acquired it.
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

// Flush begins to write to disk what is only in memory. If that fails, Pebble tries again.
func (s *State) Flush() {
	d, ok := s.Acquire()
	if !ok {
		return
	}
	defer s.Release(d)
	if !s.GaveUp() {
		_, _ = d.DB.AsyncFlush()
	}
}

// EmptyCache frees the blocks that were read from disk.
func (s *State) EmptyCache() {
	d, ok := s.Acquire()
	if !ok {
		return
	}
	defer s.Release(d)
	release := d.cache.Reserve(int(d.cache.MaxSize())) // evicts all to make room
	release()
}

func (d *Database) close() error {
	return errors.Join(d.state.unlessGivenUp(d.DB.Close), d.lock.Close())
}

// discard closes and removes a database nobody uses any more. A failure is
// harmless: the next open sweeps.
func (d *Database) discard() {
	_ = d.close()
	_ = d.fs.RemoveAll(d.path)
}

// Restore makes the rows those of a snapshot.
func (s *State) Restore(from *Reader) error {
	if err := s.replace(from.Index(), from.linkTo); err != nil {
		return err
	}
	s.current.sums = from.snapshot.manifest.tables()
	return nil
}

// replace has fill make a new database in a directory that does not exist yet,
// all synced, and makes it the current one. Its rows must include the log up to
// index.
func (s *State) replace(index uint64, fill func(dir string) error) error {
	building := filepath.Join(s.cfg.Dir, buildingName)
	if err := s.fs.RemoveAll(building); err != nil {
		return err
	}
	err := fill(building)
	if err == nil {
		err = s.try(building, index)
	}
	if err != nil {
		return errors.Join(err, s.fs.RemoveAll(building))
	}
	number := s.current.number + 1 // only this goroutine changes current
	path := s.path(number)
	if err := s.fs.Rename(building, path); err != nil {
		return err
	}
	next, err := s.take(number)
	if err != nil {
		return errors.Join(err, s.fs.RemoveAll(path)) // the old rows go on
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

// try opens a database to see whether it is what it should be.
func (s *State) try(path string, index uint64) error {
	opts := Options(s.fs)
	opts.Logger = pebbleLog{s.fatal, s.cfg.Log}
	db, err := s.openPebble(path, opts)
	if err != nil {
		return RowsError(err)
	}
	err = s.cfg.Follows(s.current.DB, db, index)
	return errors.Join(err, s.unlessGivenUp(db.Close))
}

// take makes a renamed database durable and opens it.
func (s *State) take(number uint64) (*Database, error) {
	if err := disk.SyncDir(s.fs, s.cfg.Dir); err != nil {
		return nil, err
	}
	return s.open(number)
}

// closePatience bounds the wait for the last rows to reach a disk that may be
// full. They are in the log as well, so it is not worth more.
const closePatience = 3 * time.Second

// Close turns newcomers away, waits for the users there are and releases the
// database. Rows in memory go to disk, so that the next start need not have
// them from the log.
func (s *State) Close() error {
	err := s.closeCurrent()
	if s.GaveUp() {
		return s.locks.release() // Fail has heard why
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
	if d == nil || s.GaveUp() {
		return nil
	}
	if flushed, err := d.DB.AsyncFlush(); err == nil {
		timer := time.NewTimer(closePatience)
		defer timer.Stop()
		select {
		case <-flushed:
		case <-timer.C:
		case <-s.alive.Done():
		}
	}
	return d.close()
}

// pebbleFormat is that of the databases of all versions so far. It is named, for the
// newest that the library has would be one that older programs cannot read. A version
// that needs a newer one gets it when its rows are opened, never while one is applied.
const pebbleFormat = pebble.FormatValueSeparation

// Options are those of a database of rows in fs.
func Options(fs vfs.FS) *pebble.Options {
	opts := &pebble.Options{
		FS:                          fs,
		DisableWAL:                  true,
		FormatMajorVersion:          pebbleFormat,
		CacheSize:                   64 << 20,
		MemTableSize:                4 << 20, // two stay in memory for ever
		MemTableStopWritesThreshold: 32,
		MaxOpenFiles:                256,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
		Logger:                      pebbleLog{func(err error) { panic(err) }, slog.New(slog.DiscardHandler)}, // where nothing is written
	}
	for i := range opts.Levels {
		opts.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	return opts
}

// RowsError makes damage of an error of Pebble that says so. A row that cannot
// be decoded although its block is sound is no damage: some other program
// wrote it, on the other nodes too.
func RowsError(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		return disk.Damaged("rows", err)
	}
	return err
}
