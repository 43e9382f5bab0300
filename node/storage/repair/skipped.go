package repair

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// A chunk is "skipped" if its part was committed without it. The node learns of it when it applies the record. The
// drive's Healer then heals it in a goroutine of its own, because a pass can take hours. Whatever that goroutine
// cannot hold or heal is left to a routine pass, which finds it in the registry's index.

const (
	// maxSkipped limits the queue of one drive, to about 1 MiB.
	maxSkipped = 1 << 16
	// skippedTries is how often a chunk is tried before it is left to the routine passes.
	skippedTries = 3
	// skippedEventGap is the minimum time between two events about the skipped chunks of a drive.
	skippedEventGap = time.Minute
)

// skippedQueue lists the parts with a skipped chunk on one drive.
type skippedQueue struct {
	wake chan struct{}

	mu    sync.Mutex
	parts []partID
}

// add reports whether the part fits in the queue.
func (q *skippedQueue) add(id partID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.parts) >= maxSkipped {
		return false
	}
	q.parts = append(q.parts, id)
	tick.Wake(q.wake)
	return true
}

func (q *skippedQueue) take() []partID {
	q.mu.Lock()
	defer q.mu.Unlock()
	parts := q.parts
	q.parts = nil
	return parts
}

// Notice tells the Healer of work that a new part record leaves to its drive. It does not block.
func (h *Healer) Notice(s metadata.Shortfall) {
	if s.Narrow {
		h.requests.narrow.Store(true)
		tick.Wake(h.requests.wake)
	} else if !h.skipped.add(partID{s.Upload, s.Number}) {
		h.RequestPass()
	}
}

// healSkipped heals the queued chunks until ctx is done.
func (h *Healer) healSkipped(ctx context.Context) {
	var untold causes
	var gap <-chan time.Time // nil if an event may be recorded now
	for {
		select {
		case <-ctx.Done():
			return
		case <-gap:
			gap = nil
		case <-h.skipped.wake:
			if !h.healQueued(ctx, &untold) {
				h.RequestPass()
			}
		}
		if gap == nil && untold != (causes{}) {
			h.cfg.Tell(metadata.EventRebuilt, untold.String())
			untold, gap = causes{}, time.After(skippedEventGap)
		}
	}
}

// healQueued empties the queue, and reports whether it healed every chunk. It adds those that it wrote to made.
func (h *Healer) healQueued(ctx context.Context, made *causes) bool {
	parts := h.skipped.take()
	for range skippedTries {
		if h.awaitWritable(ctx) != nil || h.catchUp(ctx) != nil {
			break
		}
		p := h.newPass(&arrivals{Healer: h, made: *made})
		p.factor = 1
		err := p.readNoted(ctx, parts)
		if err == nil {
			err = p.healAll(ctx, p.toHeal, p.arrivals, &p.healed)
		}
		*made = p.arrivals.made
		h.addToTotals(p.healed)
		if err == nil && p.healed.Left == 0 {
			return true
		}
		if tick.Sleep(ctx, firstHealRetry) != nil {
			break
		}
	}
	return false
}

// awaitWritable blocks until the drive accepts chunks.
func (h *Healer) awaitWritable(ctx context.Context) error {
	for !h.cfg.View().Drives[h.cfg.Self].Writable {
		if err := tick.Sleep(ctx, drivePoll); err != nil {
			return err
		}
	}
	return nil
}

// catchUp waits until this node's copy of the registry is up to date. A node that replays the log sees records whose
// chunks were freed long ago, and would report their parts as lost.
func (h *Healer) catchUp(ctx context.Context) error {
	if h.walker == nil {
		return nil
	}
	return h.walker.catchUp(ctx)
}
