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
//
// A directory is "watched" if Manager.scanDirs checks it periodically for a drive to open. A goroutine must
// "claim" a directory, which gives it exclusive use, before it examines the directory or opens a drive there.
type table struct {
	current atomic.Pointer[driveList]

	mu        sync.Mutex // guards the fields below and writes to current; never held during I/O on a drive
	dirs      map[string]*driveDir
	workerCtx context.Context // parent context of the workers of all drives; nil until Manager.Run starts
	ended     bool            // true once the node is shutting down; insert and remove then fail
	// has a count of one for each drive whose workers are running, and one for the finishDriveChanges loop;
	// Manager.Run waits for it
	workers sync.WaitGroup
}

// driveList is an immutable snapshot of the open and closed drives.
type driveList struct {
	open   []*Drive
	closed []closedDrive
}

// closedDrive is a drive that is not open, or a configured directory that holds no drive. In the embedded Store,
// Disk is nil and Err is the reason.
type closedDrive struct {
	datadir.Drive
	since  time.Time // when the drive became unavailable
	failed bool      // true if, at the time it was closed, the drive was hung or fenced (read-only after a failed fsync)
	fence  error     // why it was fenced, or nil
}

// fenced reports whether the drive was closed because it is fenced (read-only after a failed fsync) and its data
// has been moved to other drives. Such a drive does not count as missing, because it was still mounted when the
// node closed it. The same holds while a fenced drive is being reopened.
func (c closedDrive) fenced() bool {
	return errors.Is(c.Err, errEmptied) || errors.Is(c.Err, errReopening)
}

// driveDir is the state of a directory that holds, or may come to hold, a drive of this node.
type driveDir struct {
	claimed time.Time // when the current claim began, or zero if there is none; see table.claim
	// true if Manager.scanDirs checks the directory; false only while "partctl drive add" is examining a new
	// directory
	watched bool
	empty   atomic.Bool // the last scan found the directory ready for a new drive

	// After an attempt to open the drive fails, pause is the current backoff and retry is the time of the next
	// attempt. Only the goroutine that has claimed the directory uses these fields.
	pause time.Duration
	retry time.Time
}

func (t *table) init() {
	t.dirs = map[string]*driveDir{}
	t.current.Store(&driveList{})
}

// begin stores the drives that were found when the node started, and marks dirs as watched.
func (t *table) begin(drives driveList, dirs []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.Store(&drives)
	for _, dir := range dirs {
		t.dirs[dir] = &driveDir{watched: true}
	}
}

func (t *table) list() driveList { return *t.current.Load() }

func (t *table) open() []*Drive { return t.list().open }

func (t *table) closed() []closedDrive { return t.list().closed }

// openIn returns the drive that is open in a directory.
func (l driveList) openIn(dir string) (*Drive, bool) {
	for _, d := range l.open {
		if datadir.SameDir(d.Dir, dir) {
			return d, true
		}
	}
	return nil, false
}

// insert adds a drive to the open drives, and marks its directory as watched. It calls the function `start`, with
// mu held, before the drive becomes visible to readers. If insert returns an error, it has not called start.
func (t *table) insert(d *Drive, start func(context.Context)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.list()
	if t.ended || t.workerCtx == nil {
		return errors.New("the node is starting or shutting down")
	}
	if i := slices.IndexFunc(l.open, func(other *Drive) bool { return other.ID() == d.ID() }); i >= 0 {
		return errors.New("the same drive is open in " + l.open[i].Dir)
	}
	start(t.workerCtx)
	// The caller has claimed the directory, but its entry in t.dirs can still be missing. That happens if another
	// goroutine took over the claim (see claim) and then called release, which deleted the entry.
	if t.dirs[d.Dir] == nil {
		t.dirs[d.Dir] = &driveDir{}
	}
	t.dirs[d.Dir].watched = true
	t.dirs[d.Dir].empty.Store(false)
	t.current.Store(&driveList{
		open: append(slices.Clone(l.open), d),
		closed: slices.DeleteFunc(slices.Clone(l.closed), func(c closedDrive) bool {
			return c.ID == d.ID() || c.ID.IsZero() && datadir.SameDir(c.Dir, d.Dir)
		}),
	})
	return nil
}

// remove stops the workers of an open drive and moves the drive to the list of closed drives, where the argument
// `closed` becomes its entry. It does nothing and returns false if the drive is not open or the node is shutting
// down.
func (t *table) remove(d *Drive, closed closedDrive) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.list()
	if t.ended || !slices.Contains(l.open, d) {
		return false
	}
	d.stop()
	t.current.Store(&driveList{
		open:   slices.DeleteFunc(slices.Clone(l.open), func(other *Drive) bool { return other == d }),
		closed: append(slices.Clone(l.closed), closed),
	})
	return true
}

// updateReasons calls the function `why` for each closed drive. A non-nil result replaces the recorded reason why
// that drive is closed.
func (t *table) updateReasons(why func(closedDrive) error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.list()
	l.closed = slices.Clone(l.closed)
	for i, c := range l.closed {
		if err := why(c); err != nil {
			l.closed[i].Err = err
		}
	}
	t.current.Store(&l)
}

// findClosed returns the closed drive with the given ID, and reports whether there is one.
func (t *table) findClosed(id layout.DriveID) (closedDrive, bool) {
	for _, c := range t.closed() {
		if c.ID == id {
			return c, true
		}
	}
	return closedDrive{}, false
}

// isEmpty reports whether dir was ready for a new drive when it was last scanned.
func (t *table) isEmpty(dir string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dirs[dir] != nil && t.dirs[dir].empty.Load()
}

// vacantDirs returns the watched directories in which no drive is open.
func (t *table) vacantDirs() (dirs []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.list()
	for dir, state := range t.dirs {
		if state.watched && !slices.ContainsFunc(l.open, func(d *Drive) bool { return d.Dir == dir }) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// claim gives the caller exclusive use of a directory until the caller calls release. It returns nil if the
// directory is already claimed. Without claims, every call of Manager.scanDirs would start another goroutine that
// blocks on the same hung drive.
//
// If takeOver is true, claim replaces a claim that is older than OfflineTimeout. The holder of that claim is
// probably blocked on a hung drive, and a working drive may have been mounted at the same path in the meantime.
// The drive's lock file still prevents two goroutines from opening the same drive.
func (t *table) claim(dir string, takeOver bool) *driveDir {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch old := t.dirs[dir]; {
	case old == nil:
		t.dirs[dir] = &driveDir{}
	case old.claimed.IsZero():
	case takeOver && time.Since(old.claimed) > OfflineTimeout:
		t.dirs[dir] = &driveDir{watched: old.watched}
	default:
		return nil
	}
	t.dirs[dir].claimed = time.Now()
	return t.dirs[dir]
}

// release ends a claim on dir. The argument `state` is the value that table.claim returned. If the directory is
// not watched, and no other goroutine has taken over the claim, release also deletes the directory's entry from
// t.dirs.
func (t *table) release(dir string, state *driveDir) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if state.claimed = (time.Time{}); !state.watched && t.dirs[dir] == state {
		delete(t.dirs, dir)
	}
}

// spawn runs work in a goroutine that Manager.Run waits for. It returns false if Run is not running.
func (t *table) spawn(work func(context.Context)) (cancel context.CancelFunc, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || t.workerCtx == nil {
		return nil, false
	}
	ctx, cancel := context.WithCancel(t.workerCtx)
	t.workers.Go(func() {
		defer cancel()
		work(ctx)
	})
	return cancel, true
}

// end makes all later calls of insert and remove fail.
func (t *table) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

// close closes the open drives. It is called when the node shuts down.
func (t *table) close() (err error) {
	t.end()
	for _, d := range slices.Backward(t.open()) {
		err = errors.Join(err, t.closeUnlessHung(d))
	}
	return err
}
