package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// spaceLevel classifies the free space in the registry's directory. Raft and Pebble cannot recover from every
// failed write, so the registry reacts before the disk is full:
//
//   - At spaceLow, below Config.LowSpace, the node reports the level to the leader. Unless a majority of voters
//     has enough space, the leader refuses commands that grow the registry.
//   - At spaceNone, below a lower threshold that the function reserves computes, the node stores no log entries.
//     It therefore acknowledges none and cannot lead.
//
// Other programs may still fill the disk. For that case, the node reserves space in an otherwise unused file, the
// ballast. It deletes the ballast when space runs out, so that commands that shrink the registry can continue.
// When space is freed, the node returns to normal and creates the ballast again automatically.
type spaceLevel int32

const (
	spaceEnough spaceLevel = 0
	spaceLow    spaceLevel = 1
	spaceNone   spaceLevel = 2
)

func (r spaceLevel) String() string {
	return [...]string{"enough", "low", "none"}[min(max(r, 0), spaceNone)]
}

const (
	// maxLowSpace caps the default of Config.LowSpace, which is 5% of the file system.
	maxLowSpace = 256 << 20
	// minBallast is the size of the ballast for an empty registry. It leaves space to log a series of deletes.
	minBallast  = 8 << 20
	ballastName = "ballast"
	// spareFiles is the number of file descriptors that are held in reserve, and released when the process reaches
	// its limit.
	spareFiles = 16
)

// space tracks the free space in one directory, and holds the ballast and the spare file descriptors.
type space struct {
	fs    vfs.FS
	dir   string
	low   uint64 // Config.LowSpace; 0 selects the default
	level atomic.Int32

	ranOut chan struct{} // signals watchSpace that a write has found the disk full

	mu      sync.Mutex // guards ballast and spare
	ballast uint64     // the size of the ballast file; 0 if this process has not created one
	spare   []vfs.File
}

// openSpace checks the free space once, and creates the ballast if there is enough.
func openSpace(cfg Config) *space {
	s := &space{fs: cfg.fs, dir: cfg.Dir, low: cfg.LowSpace, ranOut: make(chan struct{}, 1)}
	s.refresh()
	return s
}

func (s *space) now() spaceLevel { return spaceLevel(s.level.Load()) }

// refresh updates the level from the current free space, deletes or creates the ballast accordingly, and returns
// the previous level.
func (s *space) refresh() (before spaceLevel) {
	before = s.now()
	s.refill()
	usage, err := s.fs.GetDiskUsage(s.dir)
	if err != nil {
		// the free space is unknown; the level then changes only if a write finds the disk full (see exhausted)
		return before
	}
	low := s.limit(usage)
	stop, ballast := reserves(s.size(), low)
	now := classifySpace(before, usage.AvailBytes, low, stop)
	if now == spaceNone && s.releaseBallast() {
		if usage, err = s.fs.GetDiskUsage(s.dir); err == nil {
			now = classifySpace(spaceNone, usage.AvailBytes, low, stop)
		}
	}
	s.level.Store(int32(now))
	if now == spaceEnough && usage.AvailBytes > low+low/4+ballast {
		s.makeBallast(ballast)
	}
	return before
}

// reserves returns two amounts in bytes. `stop` is the free space below which the node stores no entries, and
// `ballast` is the size of the ballast. They depend on `size`, the size of the registry, and on `low`, the
// threshold for spaceLow.
//
// Deleting rows (the registry's key-value pairs) frees space only after Pebble has rewritten the files that hold
// them, and that rewrite needs temporary space in proportion to the registry's size. The ballast is therefore
// twice the registry's size, but at least minBallast and at most half of `low`.
//
// `stop` is between a quarter and a half of the ballast. Deleting the ballast therefore lifts the free space above
// `stop`, even if the registry has grown somewhat since the ballast was created.
func reserves(size, low uint64) (stop, ballast uint64) {
	return min(max(size/2, minBallast/2), low/4), min(max(2*size, minBallast), low/2)
}

// size returns the bytes used by the log and the rows. Snapshots are not counted, because they share Pebble's
// table files with the rows.
func (s *space) size() (total uint64) {
	if info, err := s.fs.Stat(filepath.Join(s.dir, journal.LogName)); err == nil {
		total = uint64(info.Size())
	}
	return total + sizeOf(s.fs, filepath.Join(s.dir, rowsName))
}

// sizeOf returns the total size of the files under dir. It ignores files that disappear during the scan.
func sizeOf(fs vfs.FS, dir string) (total uint64) {
	names, err := fs.List(dir)
	if err != nil {
		return 0
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		switch info, err := fs.Stat(path); {
		case err != nil:
		case info.IsDir():
			total += sizeOf(fs, path)
		default:
			total += uint64(info.Size())
		}
	}
	return total
}

func (s *space) limit(u vfs.DiskUsage) uint64 {
	return cmp.Or(s.low, min(maxLowSpace, u.TotalBytes/20))
}

// classifySpace returns the level for avail free bytes. Returning to a better level takes somewhat more free space
// than that level's threshold. Without that margin, the level could flip whenever a file is created or deleted.
func classifySpace(before spaceLevel, avail, low, stop uint64) spaceLevel {
	switch {
	case avail < stop, before == spaceNone && avail < stop+stop/2:
		return spaceNone
	case avail < low, before != spaceEnough && avail < low+low/4:
		return spaceLow
	}
	return spaceEnough
}

// exhausted is called when a write has failed because the disk is full, before the write is retried.
func (s *space) exhausted() {
	s.level.Store(int32(spaceNone))
	s.releaseBallast()
	tick.Wake(s.ranOut)
}

func (s *space) releaseBallast() (given bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ballast = 0
	return s.fs.Remove(filepath.Join(s.dir, ballastName)) == nil // also removes a ballast file from an earlier run
}

// makeBallast allocates a ballast file of the given size. If this process has already created one, makeBallast
// replaces it only if the new size is at least a quarter larger. A file from an earlier run is always replaced. If
// the allocation fails, there is no ballast.
func (s *space) makeBallast(size uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ballast > 0 && size < s.ballast+s.ballast/4 {
		return
	}
	path := filepath.Join(s.dir, ballastName)
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	err = errors.Join(f.Preallocate(0, int64(size)), f.Close())
	if s.ballast = size; err != nil {
		s.ballast = 0
		_ = s.fs.Remove(path)
	}
}

// refill opens spare file descriptors until there are spareFiles of them.
func (s *space) refill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.spare) < spareFiles {
		f, err := s.fs.OpenDir(s.dir)
		if err != nil {
			return
		}
		s.spare = append(s.spare, f)
	}
}

// releaseSpares closes the spare file descriptors, so that other files can be opened.
func (s *space) releaseSpares() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.spare {
		_ = f.Close() // a read-only handle of the directory, so an error loses nothing
	}
	s.spare = nil
}

// wrap returns the file system that Pebble uses for the rows. A write that finds the disk full is retried once
// after deleting the ballast. An open that runs out of file descriptors is retried once after closing the spares.
func (s *space) wrap(fs vfs.FS) vfs.FS {
	return spareFS{vfs.OnDiskFull(fs, s.exhausted), s}
}

type spareFS struct {
	vfs.FS
	space *space
}

// Unwrap implements vfs.FS.
func (f spareFS) Unwrap() vfs.FS { return f.FS }

func (f spareFS) again(open func() (vfs.File, error)) (vfs.File, error) {
	file, err := open()
	if disk.IsOutOfFiles(err) {
		f.space.releaseSpares()
		file, err = open()
	}
	return file, err
}

func (f spareFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.again(func() (vfs.File, error) { return f.FS.Create(name, c) })
}

func (f spareFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.again(func() (vfs.File, error) { return f.FS.Open(name, opts...) })
}

func (f spareFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.again(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, c, opts...) })
}

func (f spareFS) OpenDir(name string) (vfs.File, error) {
	return f.again(func() (vfs.File, error) { return f.FS.OpenDir(name) })
}

func (f spareFS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.again(func() (vfs.File, error) { return f.FS.ReuseForWrite(old, name, c) })
}

// guardedLog wraps the Raft log to enforce the free space level, measure appends and handle disk errors.
//
// At spaceNone it refuses new entries, so a follower does not acknowledge them and a leader steps down. It makes
// an exception for changes of the Raft configuration that this node creates as the leader. They are small, and
// refusing one would be unsafe: the Raft library starts to use a new configuration even if storing it fails. A
// leader that could not store one would therefore have to go out of service (see journal.Log).
//
// Any disk error other than a lack of space or file descriptors takes the registry out of service.
type guardedLog struct {
	raft.LogStore
	space   *space
	latency *appendLatency
	fail    func(error)
	observe func(do string, began time.Time)
}

func (d guardedLog) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d guardedLog) StoreLogs(logs []*raft.Log) error {
	if d.space.now() == spaceNone && !journal.ChangesServers(logs) {
		return ErrFull
	}
	defer d.observe("log", time.Now())
	return d.handleError(d.latency.measure(func() error { return d.LogStore.StoreLogs(logs) }))
}

func (d guardedLog) DeleteRange(first, last uint64) error {
	return d.handleError(d.LogStore.DeleteRange(first, last))
}

// handleError reacts to a full disk or a disk fault, and returns err. It ignores errors that the disk did not
// cause, such as a rejected entry.
func (d guardedLog) handleError(err error) error {
	var errno syscall.Errno
	switch {
	case err == nil || disk.IsOutOfFiles(err):
	case disk.IsFull(err):
		d.space.exhausted()
	case errors.As(err, &errno) && !errors.Is(err, ErrDamaged):
		d.fail(fmt.Errorf("%w: log: %w", ErrDiskFault, err))
	}
	return err
}

// watchSpace refreshes the free space level periodically and logs its changes.
func (r *Raft) watchSpace() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.space.ranOut:
		case <-tick.EndOf(r.cfg.SpaceInterval):
		}
		before := r.space.refresh()
		now := r.space.now()
		if now == before {
			continue
		}
		switch now {
		case spaceEnough:
			r.log.Info("the registry's drive has enough free space again")
		case spaceNone:
			r.log.Error("the registry's drive is full; free some space on it", "dir", r.cfg.Dir)
		default:
			r.log.Warn("the registry's drive is low on free space", "dir", r.cfg.Dir)
		}
		if now == spaceNone {
			ctx, cancel := context.WithTimeout(r.ctx, r.cfg.HeartbeatTimeout)
			_ = r.TransferLeadership(ctx) // if this fails, the leader steps down at the first entry that it cannot store
			cancel()
		}
	}
}

// updateFull decides on the leader whether the registry may grow.
func (r *Raft) updateFull(q safety.Quorum) {
	full := !q.MayGrow()
	switch was := r.lead.full.Swap(full); {
	case full && !was:
		r.log.Error("refusing uploads because too many voters are low on space for the registry", "voters", q.Size())
	case was && !full:
		r.log.Info("accepting uploads again; enough voters have space for the registry", "voters", q.Size())
	}
}
