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

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// A registry must not run into a full disk: half of what Raft and Pebble do
// there cannot be undone. So it watches the room in its directory and gives
// way in time:
//
//	room        below       a node
//	low         LowSpace    says so; with a majority of voters low, commands that grow the registry are refused
//	none        reserves    stores nothing any more: it acknowledges nothing and does not lead
//
// A ballast file is kept for the moment when room runs out nevertheless, because
// others use the disk too: it is given up, and what shrinks the registry goes on.
// All of it comes back by itself with the room.
type room int32

const (
	roomEnough room = 0
	roomLow    room = 1
	roomNone   room = 2
)

func (r room) String() string {
	return [...]string{"enough", "low", "none"}[min(max(r, 0), roomNone)]
}

const (
	// The default of LowSpace: a twentieth of the file system, but no more
	// than this.
	maxLowSpace = 256 << 20
	// The ballast of a registry that is empty; it does for a log of deletes.
	minBallast  = 8 << 20
	ballastName = "ballast"
	// spareFiles are file descriptors kept for when the process has no more.
	spareFiles = 16
)

// space watches the room of one directory.
type space struct {
	fs   vfs.FS
	dir  string
	low  uint64 // 0: by the size of the file system
	room atomic.Int32

	ranOut chan struct{} // room for one: look now

	mu      sync.Mutex // guards the reserves
	ballast uint64     // bytes of it, 0: none that this process made
	spare   []vfs.File
}

// openSpace looks at the room once, and makes the reserves if there is enough.
func openSpace(cfg Config) *space {
	s := &space{fs: cfg.fs, dir: cfg.Dir, low: cfg.LowSpace, ranOut: make(chan struct{}, 1)}
	s.look()
	return s
}

func (s *space) now() room { return room(s.room.Load()) }

// look judges the room there is and returns what it was before.
func (s *space) look() (before room) {
	before = s.now()
	s.refill()
	usage, err := s.fs.GetDiskUsage(s.dir)
	if err != nil {
		return before // a file system that does not tell is watched by its errors
	}
	low := s.limit(usage)
	stop, ballast := reserves(s.size(), low)
	now := judge(before, usage.AvailBytes, low, stop)
	if now == roomNone && s.giveUpBallast() {
		if usage, err = s.fs.GetDiskUsage(s.dir); err == nil {
			now = judge(roomNone, usage.AvailBytes, low, stop)
		}
	}
	s.room.Store(int32(now))
	if now == roomEnough && usage.AvailBytes > low+low/4+ballast {
		s.makeBallast(ballast)
	}
	return before
}

// reserves returns below how much room a registry of so many bytes stores nothing,
// and the ballast with which it goes on. To shrink, the rows are written anew, so
// there is room for them twice. The one is a quarter of the other, or half: the
// registry may have grown since the ballast was made.
func reserves(size, low uint64) (stop, ballast uint64) {
	return min(max(size/2, minBallast/2), low/4), min(max(2*size, minBallast), low/2)
}

// size is what the log and the rows take. Snapshots have the same tables.
func (s *space) size() (total uint64) {
	if info, err := s.fs.Stat(filepath.Join(s.dir, journal.LogName)); err == nil {
		total = uint64(info.Size())
	}
	return total + sizeOf(s.fs, filepath.Join(s.dir, rowsName))
}

// sizeOf adds up the files below dir; those that go meanwhile do not count.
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

// judge has some play in it, so that a state does not come and go with every
// file.
func judge(before room, avail, low, stop uint64) room {
	switch {
	case avail < stop, before == roomNone && avail < stop+stop/2:
		return roomNone
	case avail < low, before != roomEnough && avail < low+low/4:
		return roomLow
	}
	return roomEnough
}

// exhausted is called when a write found no room, before it is tried again.
func (s *space) exhausted() {
	s.room.Store(int32(roomNone))
	s.giveUpBallast()
	tick.Wake(s.ranOut)
}

func (s *space) giveUpBallast() (given bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ballast = 0
	return s.fs.Remove(filepath.Join(s.dir, ballastName)) == nil // one of an earlier run counts as well
}

// makeBallast reserves room that nobody uses: the first time anew, whatever is
// there, and again once a quarter more is wanted. Where that cannot be done,
// there is no ballast.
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

// refill opens the spare files that are missing.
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

// giveUpSpares closes them, for somebody who needs a file now.
func (s *space) giveUpSpares() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.spare {
		_ = f.Close() // a directory that was only read
	}
	s.spare = nil
}

// wrap returns a file system for the rows. A write that finds no room is tried
// once more without the ballast, an open that finds no descriptor once more
// without the spares.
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
		f.space.giveUpSpares()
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

// dutyLog is the log of a node that has room. Without, nothing is stored, and
// so nothing acknowledged: a follower does not answer for the entry, and a
// leader steps down. Only a change of the members that has begun is stored all the
// same: it is small, and a leader that could not would have to leave service (see
// Log). Any other fault of the disk ends the service of this copy.
type dutyLog struct {
	raft.LogStore
	space   *space
	pace    *pace
	fail    func(error)
	observe func(do string, began time.Time)
}

func (d dutyLog) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d dutyLog) StoreLogs(logs []*raft.Log) error {
	if d.space.now() == roomNone && !journal.ChangesServers(logs) {
		return ErrFull
	}
	defer d.observe("log", time.Now())
	return d.see(d.pace.measure(func() error { return d.LogStore.StoreLogs(logs) }))
}

func (d dutyLog) DeleteRange(first, last uint64) error {
	return d.see(d.LogStore.DeleteRange(first, last))
}

// see draws the conclusions from an error. Those that are no fault of the disk,
// such as an entry that is refused, have none.
func (d dutyLog) see(err error) error {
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

// watchSpace keeps the judgement of the room fresh.
func (r *Raft) watchSpace() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.space.ranOut:
		case <-tick.EndOf(r.cfg.SpaceInterval):
		}
		before := r.space.look()
		now := r.space.now()
		if now == before {
			continue
		}
		switch now {
		case roomEnough:
			r.log.Info("the registry's drive has enough free space again")
		case roomNone:
			r.log.Error("the registry's drive is full; free some space on it", "dir", r.cfg.Dir)
		default:
			r.log.Warn("the registry's drive is low on free space", "dir", r.cfg.Dir)
		}
		if now == roomNone {
			ctx, cancel := context.WithTimeout(r.ctx, r.cfg.HeartbeatTimeout)
			_ = r.TransferLeadership(ctx) // if not, the first entry that is not stored ends it
			cancel()
		}
	}
}

// noteRoom decides, on the leader, whether the registry may grow: while fewer
// than a majority of the voters have room, or are not known to, it may not.
func (r *Raft) noteRoom(seats []seat) {
	voters, low := 0, 0
	for _, s := range seats {
		if s.votes {
			voters++
			if s.answers && s.room != roomEnough {
				low++
			}
		}
	}
	full := low > 0 && voters-low <= voters/2
	switch was := r.lead.full.Swap(full); {
	case full && !was:
		r.log.Error("refusing uploads because too many voters are low on space for the registry", "voters", voters, "low", low)
	case was && !full:
		r.log.Info("accepting uploads again; enough voters have space for the registry", "voters", voters, "low", low)
	}
}
