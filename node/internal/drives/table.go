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

// table tracks the open and closed drives of a node, and the directories in which drives may appear. Drives are
// opened and closed while the node runs. A table is safe for concurrent use: readers load an immutable snapshot
// without locking, and writers replace the snapshot while they hold mu.
type table struct {
	current atomic.Pointer[driveList]
	tracing sync.Mutex

	mu      sync.Mutex // guards the fields below and writes to current; never held during I/O on a drive
	dirs    map[string]*driveDir
	working context.Context // parent context of the workers of all drives; nil until Manager.Run starts
	ended   bool            // true once the node is shutting down; insert and remove then fail
	workers sync.WaitGroup  // counts the workers that Manager.Run waits for before it returns
}

// driveList is an immutable snapshot of the open and closed drives.
type driveList struct {
	open   []*Drive
	closed []closedDrive
}

// closedDrive is a drive that is not open, or a configured directory that holds no drive. In the embedded Store,
// Disk is nil and Err is the reason.
type closedDrive struct {
	datadir.Store
	since  time.Time
	failed bool // true if the drive was fenced or hung when it was closed
}

// fenced reports whether the drive was closed because it is fenced (read-only after a failed fsync) and its data
// has been moved to other drives. Such a drive is still in its directory.
func (c closedDrive) fenced() bool { return errors.Is(c.Err, errEmptied) }

// driveDir is the state of a directory that holds, or may come to hold, a drive of this node.
type driveDir struct {
	claimed time.Time // when the current claim began, or zero if there is none; see table.claim
	watched bool      // true if Manager.scanDirs checks the directory; false while "drive add" is only examining it

	// After an attempt to open the drive fails, pause is the current backoff and retry is the time of the next
	// attempt. Only the goroutine that has claimed the directory uses these fields.
	pause time.Duration
	retry time.Time
}

func (d *table) init() {
	d.dirs = map[string]*driveDir{}
	d.current.Store(&driveList{})
}

// begin stores the drives that were found when the node started, and marks dirs as watched.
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

// insert adds a drive to the open drives, and marks its directory as watched. It calls start, with mu held, before
// the drive becomes visible to readers. If insert returns an error, it has not called start.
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
	if d.dirs[s.Dir] == nil { // Another goroutine took over the caller's claim, and its release deleted the entry.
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

// remove stops the workers of an open drive and replaces the drive with the entry closed. It does nothing and
// returns false if the drive is not open or the node is shutting down.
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

// updateReasons calls why for each closed drive. A non-nil result replaces the recorded reason why that drive is
// closed.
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

// findClosed returns the closed drive with the given ID, and reports whether there is one.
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

// claim gives the caller exclusive use of a directory until it calls release, so that a hung drive blocks at most
// one goroutine. claim returns nil if the directory is already claimed.
//
// If takeOver is true, claim replaces a claim that is older than OfflineTimeout, because a working drive may have
// been mounted at that path in the meantime. The drive's lock file still prevents two goroutines from opening the
// same drive.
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

// release ends the claim that returned state. It forgets the directory unless the directory is watched.
func (d *table) release(dir string, state *driveDir) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if state.claimed = (time.Time{}); !state.watched && d.dirs[dir] == state {
		delete(d.dirs, dir)
	}
}

// end makes all later calls of insert and remove fail.
func (d *table) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended = true
}

// close closes the open drives. It is called when the node shuts down.
func (d *table) close() (err error) {
	d.end()
	for _, s := range slices.Backward(d.open()) {
		s.probes.trial.Wait()
		err = errors.Join(err, s.Close())
	}
	return err
}
