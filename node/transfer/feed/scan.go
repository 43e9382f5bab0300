package feed

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
)

// scan is a replication consumer's comparison of both buckets. It takes one page at a time, and
// moves on when each key of the page is synced or set aside.
type scan struct {
	metadata.Scan // may be ahead of the stored one

	pages     chan page
	restarts  int   // tells the pages of an abandoned scan apart
	comparing bool  // a Compare is running
	open      *page // its keys are in the window

	// The first pass of a catch-up scan deletes nothing.
	kept     bool // it may have left something to delete
	deleting bool // this is the second pass

	failures int
	due      time.Time
	problem  string
}

func (s *scan) firstPass() bool { return s.CatchUp && !s.deleting }

// page is the result of a Compare.
type page struct {
	restarts int
	keys     []string
	after    string
	done     bool
	err      error
}

// restartScan adopts a scan that the registry has requested, as after an overflow or new rules.
func (c *consumer) restartScan(stored metadata.Scan) {
	c.scan.Scan, c.scan.open = stored, nil
	c.scan.kept, c.scan.deleting = stored.After != "" && (c.scan.kept || c.scan.deleting), false
	c.scan.restarts++
	clear(c.window.page)
}

// stepScan starts the next Compare if one is due, and otherwise returns when it will be.
func (c *consumer) stepScan(ctx context.Context) (next time.Time) {
	s := &c.scan
	if !c.window.replicates || !c.stored.Deleted.IsZero() {
		s.problem = ""
		return next
	}
	c.finishPage()
	if !s.Running {
		now, latest := c.Now(), c.stored
		latest.Scan = s.Scan
		interval := c.LiveScanInterval.Or(c.ScanInterval).Get()
		age := now.Sub(s.Finished) // negative if a clock was wrong
		if age.Abs() < interval && !Unscanned(latest, c.Started, now) {
			return time.Now().Add(interval - max(age, 0))
		}
		c.unsaved = true
		s.Scan = metadata.Scan{Running: true, Since: c.stored.Cursor, Began: now, Finished: s.Finished}
	}
	if s.comparing || s.open != nil || !c.hasCapacity() {
		return next
	}
	if time.Now().Before(s.due) {
		return s.due
	}
	s.comparing = true
	stored, p := c.stored, page{restarts: s.restarts}
	if stored.Scan = s.Scan; !s.CatchUp {
		stored.Scan.Since = stored.Cursor // the feed has delivered the rest meanwhile
	}
	c.calls.Go(func() {
		p.keys, p.after, p.done, p.err = c.destination.Compare(ctx, stored)
		if p.err == nil && !p.done && p.after <= stored.Scan.After {
			p.err = errors.New("the listing does not advance")
		}
		s.pages <- p
	})
	return next
}

// Unscanned reports whether a consumer's ordinary bucket has not been compared since the leader started.
func Unscanned(c metadata.Consumer, started, now time.Time) bool {
	return c.Receipt.Ordinary() && c.Scan.Finished.Before(started) && now.After(started)
}

// takePage queues the keys that a Compare has found.
func (c *consumer) takePage(p page) {
	s := &c.scan
	s.comparing, c.unsaved = false, true
	if p.err != nil {
		s.failures++
		s.due, s.problem = time.Now().Add(backOff(c.Interval, s.failures)), "cannot compare the buckets: "+p.err.Error()
		return
	}
	s.failures, s.problem = 0, ""
	if p.restarts != s.restarts {
		return
	}
	since := c.Now()
	if s.CatchUp {
		since = s.Began
	}
	for _, name := range p.keys {
		c.add(change{FeedEntry: metadata.FeedEntry{Key: name, Time: since}, hold: noHold, scanned: true})
	}
	p.keys, s.open = nil, &p
}

// finishPage moves the scan past the open page if it waits for no key.
func (c *consumer) finishPage() {
	s := &c.scan
	if s.open == nil || len(c.window.page) > 0 {
		return
	}
	switch again := s.firstPass() && s.kept; {
	case !s.open.done:
		s.After = s.open.after
	case again && c.window.copying():
		return
	case again:
		s.After, s.Since, s.deleting = "", max(s.Since, c.stored.Cursor), true
	default:
		s.Scan, s.kept, s.deleting = metadata.Scan{Finished: c.Now()}, false, false
	}
	s.open, c.unsaved = nil, true
}
