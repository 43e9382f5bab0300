package repair

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// This file decides when a Healer's next pass begins.

const (
	// arrivalCheck is the minimum interval between two checks for work.
	arrivalCheck = 250 * time.Millisecond
	// drivePoll is how often a Healer looks at the states of the drives while it has work that waits for one.
	drivePoll = 500 * time.Millisecond
	// narrowGap is the minimum time between the beginnings of a pass and of one for new narrow parts. They keep
	// arriving if their coordinator cannot reach a drive that this node can.
	narrowGap = 5 * time.Second
)

// passRequests holds the reasons for an early pass that have come up since the last pass began.
type passRequests struct {
	wake   chan struct{}
	now    atomic.Bool
	narrow atomic.Bool // there are narrow parts, so a pass is due once they can be re-encoded
	strays atomic.Bool // a stray could not be reported to the registry

	retry chan struct{} // see RetrySoon
}

// RequestPass makes the Healer look for work in the registry's index soon. Call it if Notice may have missed some
// records. It does not block.
func (h *Healer) RequestPass() {
	h.requests.now.Store(true)
	tick.Wake(h.requests.wake)
}

// RetrySoon ends the back-off after passes that could not heal. Call it when lost parts have been restored or deleted,
// so that their slots settle and their chunks no longer count as missing. It does not block.
func (h *Healer) RetrySoon() {
	h.RequestPass()
	tick.Wake(h.requests.retry)
}

// passTimer holds what the time of the next pass depends on. Only Healer.Run uses it.
type passTimer struct {
	*Healer
	pause time.Duration // minimum time until an early pass
	wait  time.Duration // maximum time until the next pass
	retry time.Duration // the back-off after a pass that left work undone; 0 if it left none

	interval time.Duration // the setting from which `wait` was computed

	began time.Time    // when the last pass began
	view  *layout.View // the cluster at that time
}

// begin is called before each pass.
func (t *passTimer) begin() {
	t.began, t.view = time.Now(), t.cfg.View()
	now := t.requests.now.Swap(false)
	narrow := canReencode(t.view) && t.requests.narrow.Swap(false)
	if now || narrow {
		t.notes.markFresh()
	}
}

// end is called with the result of each pass. While work is left, the time between passes starts at firstHealRetry
// and doubles up to the interval.
func (t *passTimer) end(healed Healed, err error) {
	if len(t.unsettled()) > 0 {
		t.pause = healed.pause(t.pause, time.Since(t.began))
	} else {
		t.pause = 0
	}
	last, _ := t.Last() // healed is empty if the pass was put off
	undone := t.requests.strays.Swap(false) || err != nil || last.Left > 0 || t.Check().Missing > 0
	switch {
	case last.Narrow == 0:
	case healed.Widened > 0 || !canReencode(t.view) || !canReencode(t.cfg.View()):
		t.requests.narrow.Store(true)
	default:
		undone = true
	}
	t.interval = t.cfg.interval().Get()
	if !undone || t.walker == nil { // without a Walker, each retry would read all records
		t.wait, t.retry = t.interval, 0
		return
	}
	t.retry = tick.Backoff{First: firstHealRetry, Max: t.interval}.Next(t.retry)
	t.wait = t.retry
}

// await blocks until the next pass is due, which is normally after t.wait. Once t.pause has passed, it also returns
// if a slot is moving to this drive, if the notes have new work, or if a pass is wanted. A change of the interval ends
// the wait at once.
func (t *passTimer) await(ctx context.Context) error {
	unchanged, stop := t.cfg.interval().While(ctx, t.interval)
	defer stop()
	due, done := context.WithTimeout(unchanged, t.wait)
	defer done()
	for t.backOff(due); due.Err() == nil; _ = tick.Sleep(due, arrivalCheck) {
		view := t.cfg.View()
		if len(t.unsettled()) > 0 {
			break
		}
		if t.wanted(view) {
			t.retry = 0
			return t.catchUp(ctx)
		}
		var poll <-chan time.Time
		if t.retry > 0 || t.requests.now.Load() || t.requests.narrow.Load() {
			poll = time.After(drivePoll)
		}
		select {
		case <-due.Done():
		case <-t.notes.wake:
			return ctx.Err()
		case <-t.cfg.Changed(view.Topology):
		case <-t.requests.wake:
		case <-poll:
		}
	}
	return ctx.Err()
}

// backOff waits for t.pause. RetrySoon shortens that to the duration of the last pass.
func (t *passTimer) backOff(ctx context.Context) {
	least := max(min(t.pause, time.Since(t.began)), arrivalCheck)
	if tick.Sleep(ctx, least) != nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-t.requests.retry:
	case <-time.After(t.pause - least):
	}
}

// wanted reports whether there is work that an early pass could do.
func (t *passTimer) wanted(view *layout.View) bool {
	switch {
	case t.requests.now.Load() && view.Drives[t.cfg.Self].Writable:
		return true
	case t.retry > 0 && !maps.Equal(view.Drives, t.view.Drives):
		return true
	case t.walker != nil && view.Topology != t.view.Topology && !maps.Equal(t.heldSlots(view), t.heldSlots(t.view)):
		return true // the last pass read the index for other slots
	}
	return t.requests.narrow.Load() && time.Since(t.began) >= narrowGap && canReencode(view)
}

// canReencode reports whether narrow parts of every size should be re-encoded now.
func canReencode(view *layout.View) bool { return uploadsAreFull(view, -1) }
