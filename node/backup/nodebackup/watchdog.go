package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	// DefaultStallTimeout is how long a backup may make no progress. It outlasts the reboot of a file server.
	DefaultStallTimeout = 30 * time.Minute
	// interruptTimeout replaces it once the backup has been interrupted.
	interruptTimeout = 10 * time.Second
	watchInterval    = 250 * time.Millisecond
)

var errNoProgress = errors.New("the backup made no progress")

// watchdog measures for how long a backup has made no progress. It is safe for concurrent use.
type watchdog struct {
	fs *vfs.Revocable // for the chunk stores, which report no progress while they open or compact

	advanced atomic.Bool               // since the last check
	awaiting atomic.Pointer[time.Time] // until then, waiting for the node counts as progress
	stage    atomic.Pointer[string]
	// idleChecks are counted instead of time, so that a process that was suspended goes on.
	idleChecks atomic.Int64
}

func newWatchdog(fsys vfs.FS) *watchdog {
	w := &watchdog{fs: vfs.NewRevocable(fsys)}
	w.stage.Store(new("Opening the directory"))
	return w
}

// advance records progress. Only a new backup has a watchdog, so w may be nil.
func (w *watchdog) advance() {
	if w != nil {
		w.advanced.Store(true)
	}
}

// observe returns a Progress that also advances w. It shows nothing once ctx has ended, because the caller of run may be gone.
func (w *watchdog) observe(ctx context.Context, show Progress) Progress {
	return func(s Status) {
		w.advance()
		w.stage.Store(&s.Stage)
		if ctx.Err() == nil {
			show(s)
		}
	}
}

// awaitNode lets the node be silent for so long from now.
func (w *watchdog) awaitNode(limit time.Duration) { w.awaiting.Store(new(time.Now().Add(limit))) }

func (w *watchdog) idle() time.Duration { return time.Duration(w.idleChecks.Load()) * watchInterval }

func (w *watchdog) check() {
	drive := w.fs.TakeActivity()
	manyFastCalls := !drive.Stuck && drive.Busy > watchInterval/100 // more than a poll of the free space
	driveWorks := drive.Bytes > 0 || drive.Calls > 0 || manyFastCalls
	until := w.awaiting.Load()
	awaitsNode := until != nil && time.Now().Before(*until)
	if w.advanced.Swap(false) || driveWorks || awaitsNode {
		w.idleChecks.Store(0)
	} else {
		w.idleChecks.Add(1)
	}
}

// run returns the result of work, or an error once work has made no progress for limit. Nothing can interrupt a call to
// a hung file system, so run then cancels work but does not wait for it. The directory stays locked until work or
// the process ends.
func (w *watchdog) run(ctx context.Context, limit time.Duration, work func(context.Context) (Created, error)) (Created, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var created Created
	done := make(chan error, 1)
	go func() {
		var err error
		created, err = work(ctx)
		done <- err
	}()
	for w.idle() < limit {
		select {
		case err := <-done:
			return created, err
		case <-time.After(watchInterval):
			w.check()
		}
		if ctx.Err() != nil {
			limit = min(limit, interruptTimeout)
		}
	}
	return Created{}, fmt.Errorf(`%w for %s at the stage %q; check that its drive or share responds, and run "partctl health". `+
		"The next run continues the copy", errNoProgress, limit, *w.stage.Load())
}

// snapshotWriter counts the time between writes as progress, because the node is then preparing the snapshot.
type snapshotWriter struct {
	to    io.Writer
	watch *watchdog
	limit time.Duration
}

func (w snapshotWriter) Write(p []byte) (int, error) {
	w.watch.advance()
	w.watch.awaitNode(0)
	defer w.watch.awaitNode(w.limit)
	return w.to.Write(p)
}

// storeFS returns the file system for the chunk stores.
func (d *Dir) storeFS() vfs.FS {
	if d.watch == nil {
		return vfs.OS{}
	}
	return d.watch.fs
}
