package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/inflight"
)

// consumer delivers one feed to one target. Its goroutine owns all fields below stop.
type consumer struct {
	*Worker
	updates chan metadata.ConsumerStatus // holds the newest status
	offered progress                     // of the last update; used only by offer
	stop    context.CancelFunc

	stored  metadata.Consumer // as the registry has it, but with Rules only during work and while deliveries run
	head    uint64            // the last entry that existed when stored was read
	waiting bool              // for a migration or a bucket restore

	rows       bool   // the pass over the stored Retry rows has reached their end
	rowsAfter  string // how far it has come otherwise
	storedRows int64

	destination Destination // of a replication consumer
	renames     *renames    // likewise; the calls use it too
	check       check
	versioning  metadata.VersioningState

	window *window
	read   uint64    // the window has received all entries up to this one
	readAt time.Time // no read before this, after one has failed
	scan   scan

	calls   sync.WaitGroup
	slots   *inflight.Window
	results chan result
	tried   bool      // a call has ended, so the stored error is out of date
	unsaved bool      // there may be progress to store
	saveAt  time.Time // no Advance before this
}

// progress is what a consumer needs to hear about. New rules come with a new epoch.
type progress struct {
	epoch, cursor, head uint64
	retries             int64
	waiting, deleted    bool
	versioning          metadata.VersioningState
}

// result is the end of a call for a key.
type result struct {
	key  *key
	sent bool
	err  error
}

func newConsumer(w *Worker, s metadata.ConsumerStatus, stop context.CancelFunc) *consumer {
	c := &consumer{
		Worker: w, updates: make(chan metadata.ConsumerStatus, 1), stop: stop,
		stored: s.Consumer, read: s.Cursor, window: newWindow(w.Interval, s.Kind), results: make(chan result, parallel),
		scan: scan{Scan: s.Scan, pages: make(chan page, 1)}, check: check{results: make(chan error, 1)}, destination: w.destinationOf(s.Consumer),
	}
	if c.slots = inflight.New(nil); c.window.replicates {
		c.slots, c.renames = inflight.New(w.Memory), newRenames(w.Registry, s.Consumer)
	}
	c.scan.kept = s.Scan.After != "" && s.Receipt.Replica // an earlier leader may have kept objects
	c.update(s)
	return c
}

// offer wakes the consumer if s has news for it. It never blocks.
func (c *consumer) offer(s metadata.ConsumerStatus) {
	p := progress{s.Epoch, s.Cursor, s.Head, s.Retries, s.Waiting, !s.Deleted.IsZero(), s.Versioning}
	if p == c.offered {
		return
	}
	c.offered = p
	select {
	case <-c.updates:
	default:
	}
	c.updates <- s
}

func (c *consumer) run(ctx context.Context) {
	defer c.calls.Wait()
	counted := 0
	defer func() { c.loaded.Add(int64(-counted)) }()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		timer.Stop()
		newScanInterval := c.LiveScanInterval.Changed()
		if next := c.work(ctx); !next.IsZero() {
			timer.Reset(time.Until(next))
		}
		if c.window.running() == 0 {
			c.stored.Rules = nil // they can have 1 MiB, and most consumers are idle
		}
		c.loaded.Add(int64(c.window.size - counted))
		counted = c.window.size
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-newScanInterval:
		case s := <-c.updates:
			c.update(s)
		case r := <-c.results:
			c.finish(ctx, r)
		case p := <-c.scan.pages:
			c.takePage(p)
		case err := <-c.check.results:
			c.takeCheck(err)
		}
	}
}

// update takes over what others have changed. The status may be older than this consumer's last Advance.
func (c *consumer) update(s metadata.ConsumerStatus) {
	c.head, c.waiting, c.stored.Deleted = s.Head, s.Waiting && c.window.replicates, s.Deleted
	if c.storedRows = s.Retries; s.Retries > int64(c.window.aside+len(c.window.stale)) {
		c.rows = false
	}
	c.window.rotating = c.window.rotating || s.Retries >= rotateAbove
	c.unsaved = c.unsaved || c.window.rotating // only a save ends a rotation
	if s.Versioning != c.versioning {          // the check tells a replica
		c.versioning, c.check.due = s.Versioning, time.Time{}
	}
	if s.Epoch == c.stored.Epoch && s.Cursor <= c.stored.Cursor {
		return
	}
	if s.Epoch != c.stored.Epoch {
		c.restartScan(s.Scan)
		if c.check.due = (time.Time{}); c.window.replicates {
			c.retryNow()
		}
	}
	c.stored, c.read, c.rows, c.unsaved = s.Consumer, max(c.read, s.Cursor), false, true
	c.window.discard(s.Cursor)
}

// work does all that is due. It returns when more will be due, or zero if only an event can bring work.
func (c *consumer) work(ctx context.Context) (next time.Time) {
	if c.stored.Paused {
		return next
	}
	if !c.Leads() {
		return time.Now().Add(c.Interval)
	}
	if !c.waiting {
		if err := c.loadRules(); err != nil {
			c.Logger.DebugContext(ctx, "cannot read the rules of a consumer", "bucket", c.stored.Bucket, "err", err)
			return time.Now().Add(c.Interval) // unless the update with the new epoch comes first
		}
		next = earliest(c.stepScan(ctx), c.stepCheck(ctx))
		next = earliest(next, c.startCalls(ctx))
	}
	if c.unsaved && !time.Now().Before(c.saveAt) {
		c.save(ctx)
		return time.Now() // keys that were set aside free space in the window for others
	}
	if c.unsaved {
		next = earliest(next, c.saveAt)
	}
	return next
}

func (c *consumer) loadRules() (err error) {
	if c.stored.Rules == nil {
		c.stored.Rules, err = c.Registry.EpochRules(c.stored)
	}
	return err
}

// startCalls returns when a call that must wait now may start.
func (c *consumer) startCalls(ctx context.Context) (next time.Time) {
	w, now := c.window, time.Now()
	if w.wantsMore(now) && !now.Before(c.readAt) {
		if err := c.load(ctx); err != nil {
			c.Logger.DebugContext(ctx, "cannot read the change feed", "bucket", c.stored.Bucket, "err", err)
			c.readAt = time.Now().Add(c.Interval)
		}
	}
	for l := w.dueLane(now); l != nil && c.Leads(); l = w.dueLane(now) {
		end := c.slots.Try()
		if end == nil {
			return next // the end of a call or the next save brings another try
		}
		k := w.start(l, now)
		c.unsaved = true
		stored, entry, why := c.stored, k.changes[0].FeedEntry, k.changes[0].why
		if w.rotating || !c.rows { // it may have a row that is not in the window
			why.Versions = nil
		}
		sync := c.syncCall(entry.Key, why)
		c.calls.Go(func() {
			r := result{key: k, sent: true}
			if stored.Kind == metadata.ConsumerReplication {
				r.err = sync(c.slots.With(ctx))
			} else {
				r.sent, r.err = c.Notifier.Notify(ctx, stored, entry)
			}
			end()
			select {
			case c.results <- r:
			case <-ctx.Done():
			}
		})
	}
	if len(w.again.keys) > 0 {
		next = later(w.againDue(), now)
	}
	switch opens := later(w.first.opens(), now); {
	case len(w.first.keys) > 0:
		next = earliest(next, opens)
	case c.wantsRows() || c.read < c.head && c.hasCapacity():
		next = earliest(next, later(opens, c.readAt))
	}
	return next
}

func (c *consumer) hasCapacity() bool {
	size := c.window.size - c.window.aside
	return size < readPage || size < maxWindow && c.loaded.Load() < maxLoaded
}

// load adds the stored Retry rows and the next page of entries to the window.
func (c *consumer) load(ctx context.Context) error {
	if err := c.loadRows(); err != nil {
		return err
	}
	if c.read >= c.head || !c.hasCapacity() {
		return nil
	}
	entries, err := c.Registry.FeedEntries(ctx, c.stored.ConsumerID, c.read, readPage)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Seq > c.head {
			break // it may be newer than a change of the rules
		}
		c.add(change{FeedEntry: e, why: changesOf(&e), hold: c.read})
		c.read = e.Seq
	}
	if len(entries) == 0 || entries[0].Seq > c.head {
		return errors.New("the entries were trimmed") // an update will move the cursor
	}
	return nil
}

func (c *consumer) finish(ctx context.Context, r result) {
	o, problem := delivered, ""
	switch {
	case ctx.Err() != nil:
		return
	case errors.Is(r.err, ErrSkipped):
		o = skipped
	case errors.Is(r.err, ErrPostponed):
		if o = c.postponed(r.key, r.err); o == rejected {
			problem = r.err.Error()
		}
	case errors.Is(r.err, ErrRejected):
		o, problem = rejected, r.err.Error()
	case r.err != nil:
		o, problem = failed, r.err.Error()
	case !r.sent:
		o = skipped
	}
	lost := len(c.window.lost)
	c.window.finish(r.key, o, problem, time.Now())
	c.tried, c.unsaved = true, true
	if len(c.window.lost) > lost {
		c.Logger.WarnContext(ctx, "dropped a notification that the receiver keeps rejecting",
			"bucket", c.stored.Bucket, "key", r.key.name, "target", c.stored.Target, "err", problem)
	}
}

// problem returns the error to show for the consumer.
func (c *consumer) problem() string {
	switch w := c.window; {
	case c.check.problem != "" && c.stored.Deleted.IsZero():
		return c.check.problem
	case w.failing > 0:
		return cmp.Or(w.lastError, c.stored.Error)
	case c.scan.problem != "":
		return c.scan.problem
	case !c.tried && len(w.keys) > 0, w.rotating:
		return c.stored.Error
	}
	return ""
}

// save stores the progress. The cursor and the scan move only after all Retry rows are written.
func (c *consumer) save(ctx context.Context) {
	w, now := c.window, time.Now()
	c.saveAt = now.Add(c.Interval)
	w.setAsideStuck(now)
	c.finishPage()
	limit, err := c.saveRenames(ctx)
	if err != nil {
		c.Logger.DebugContext(ctx, "cannot read the change feed", "bucket", c.stored.Bucket, "err", err)
		return
	}
	for last := false; !last; {
		a := metadata.Advance{ID: c.stored.ConsumerID, Epoch: c.stored.Epoch, From: c.stored.Cursor, To: c.stored.Cursor, Error: c.problem()}
		a.Put, a.Done = w.staleRows(metadata.MaxAdvanceKeys)
		if last = len(w.stale) <= metadata.MaxAdvanceKeys; last {
			a.To = max(a.From, w.cursor(min(c.read, limit)))
			a.Lost = w.lostUpTo(a.To)
			if c.scan.Scan != c.stored.Scan {
				a.Scan = &c.scan.Scan
			}
		}
		if c.destination.Receipt != nil {
			if r := c.destination.Receipt(); r != c.stored.Receipt {
				a.Receipt = &r
			}
		}
		if a.To == a.From && a.Error == c.stored.Error && a.Scan == nil && a.Receipt == nil && len(w.stale) == 0 {
			break
		}
		if err := c.Registry.Advance(ctx, a); err != nil {
			c.Logger.DebugContext(ctx, "cannot store the progress of a consumer", "bucket", a.ID.Bucket, "target", a.ID.Target, "err", err)
			return // the next save repeats it
		}
		c.saved(ctx, a)
	}
	c.rotateRows()
	// A transfer may become long, and the end of a rotation may clear the error.
	c.unsaved = w.replicates && (w.running() > 0 || limit < c.read || c.problem() != c.stored.Error)
}

func (c *consumer) saved(ctx context.Context, a metadata.Advance) {
	switch log := c.Logger.With("bucket", a.ID.Bucket, "target", a.ID.Target); {
	case a.Error != "" && c.stored.Error == "":
		log.WarnContext(ctx, "cannot deliver changes; retrying", "err", a.Error)
	case a.Error == "" && c.stored.Error != "":
		log.InfoContext(ctx, "changes are delivered again")
	}
	if a.Lost > 0 {
		c.Event(EventRejected, fmt.Sprintf("bucket %q: target %q kept rejecting notifications; %d dropped", a.ID.Bucket, a.ID.Target, a.Lost))
	}
	c.stored.Cursor, c.stored.Error = a.To, a.Error
	if a.Scan != nil {
		c.stored.Scan = *a.Scan
	}
	if a.Receipt != nil {
		c.stored.Receipt = *a.Receipt
	}
	c.window.rowsStored(a.Put, a.Done)
	c.window.forgetLost(a.To)
}

// earliest treats zero as never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
