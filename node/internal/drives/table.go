package drives

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

// table is the drives of a node, which come and go while it runs. It is safe for concurrent use.
type table struct {
	current atomic.Pointer[driveList]
	tracing sync.Mutex // orders the writes of the trace, which lists the added drives

	mu      sync.Mutex // for changes; never held while a drive is accessed
	dirs    map[string]*driveDir
	working context.Context // bounds the workers of all drives; nil until Run has begun
	ended   bool            // no more drives are opened
	workers sync.WaitGroup  // of the open drives
}

// driveList is the drives at one moment. It is never changed.
type driveList struct {
	open   []*Drive
	closed []closedDrive
}

// closedDrive is a drive that is not open, or a configured directory without one. Its Disk is nil.
type closedDrive struct {
	datadir.Store
	since  time.Time
	failed bool // it was fenced or hung
}

// fenced reports whether the drive is still in its directory, and was closed because it is fenced and empty.
func (c closedDrive) fenced() bool { return errors.Is(c.Err, errEmptied) }

// driveDir is a directory in which the node looks for its drives.
type driveDir struct {
	claimed time.Time // since when somebody examines or opens it; zero: nobody does
	watched bool      // false while it is only a candidate for "drive add"

	// After a failed attempt to open a drive.
	pause time.Duration
	retry time.Time
}

func (d *table) init() {
	d.dirs = map[string]*driveDir{}
	d.current.Store(&driveList{})
}

// begin sets what the start of the node has found in dirs.
func (d *table) begin(drives driveList, dirs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current.Store(&drives)
	for _, dir := range dirs {
		d.dirs[dir] = &driveDir{watched: true}
	}
}

func (d *table) list() driveList { return *d.current.Load() }

func (d *table) open() []*Drive { return d.list().open }

func (d *table) closed() []closedDrive { return d.list().closed }

// openIn returns the drive that is open in a directory.
func (l driveList) openIn(dir string) (*Drive, bool) {
	for _, s := range l.open {
		if datadir.SameDir(s.Dir, dir) {
			return s, true
		}
	}
	return nil, false
}

// insert makes a drive one of the open ones, and calls start for it unless that fails.
func (d *table) insert(s *Drive, start func(context.Context)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.list()
	if d.ended || d.working == nil {
		return errors.New("the node is starting or shutting down")
	}
	if i := slices.IndexFunc(l.open, func(other *Drive) bool { return other.ID() == s.ID() }); i >= 0 {
		return errors.New("the same drive is open in " + l.open[i].Dir)
	}
	start(d.working)
	if d.dirs[s.Dir] == nil { // its claim was taken over
		d.dirs[s.Dir] = &driveDir{}
	}
	d.dirs[s.Dir].watched = true
	d.current.Store(&driveList{
		open: append(slices.Clone(l.open), s),
		closed: slices.DeleteFunc(slices.Clone(l.closed), func(c closedDrive) bool {
			return c.ID == s.ID() || c.ID.IsZero() && datadir.SameDir(c.Dir, s.Dir)
		}),
	})
	return nil
}

// remove makes an open drive a closed one and stops its workers. It reports whether it was open.
func (d *table) remove(s *Drive, closed closedDrive) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.list()
	if d.ended || !slices.Contains(l.open, s) {
		return false
	}
	s.stop()
	d.current.Store(&driveList{
		open:   slices.DeleteFunc(slices.Clone(l.open), func(other *Drive) bool { return other == s }),
		closed: append(slices.Clone(l.closed), closed),
	})
	return true
}

// explain changes the reasons why drives are closed. why returns nil to keep one.
func (d *table) explain(why func(closedDrive) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.list()
	l.closed = slices.Clone(l.closed)
	for i, c := range l.closed {
		if err := why(c); err != nil {
			l.closed[i].Err = err
		}
	}
	d.current.Store(&l)
}

// findClosed returns a drive that is closed.
func (d *table) findClosed(id layout.StoreID) (closedDrive, bool) {
	for _, c := range d.closed() {
		if c.ID == id {
			return c, true
		}
	}
	return closedDrive{}, false
}

// vacantDirs returns the watched directories in which no drive is open.
func (d *table) vacantDirs() (dirs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.list()
	for dir, state := range d.dirs {
		if state.watched && !slices.ContainsFunc(l.open, func(s *Drive) bool { return s.Dir == dir }) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// claim gives the caller the sole use of a directory until release, so that a drive that hangs
// blocks one goroutine at most. It returns nil if somebody else has it. With takeOver, it ignores a
// claim that has hung for OfflineTimeout, because another drive may have been mounted since. A drive's
// lock file still keeps two from opening it.
func (d *table) claim(dir string, takeOver bool) *driveDir {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch old := d.dirs[dir]; {
	case old == nil:
		d.dirs[dir] = &driveDir{}
	case old.claimed.IsZero():
	case takeOver && time.Since(old.claimed) > OfflineTimeout:
		d.dirs[dir] = &driveDir{watched: old.watched}
	default:
		return nil
	}
	d.dirs[dir].claimed = time.Now()
	return d.dirs[dir]
}

func (d *table) release(dir string, state *driveDir) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if state.claimed = (time.Time{}); !state.watched && d.dirs[dir] == state {
		delete(d.dirs, dir)
	}
}

// end keeps the set from changing.
func (d *table) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended = true
}

// close closes the open drives, when the node does.
func (d *table) close() (err error) {
	d.end()
	for _, s := range slices.Backward(d.open()) {
		s.probes.trial.Wait()
		err = errors.Join(err, s.Close())
	}
	return err
}
