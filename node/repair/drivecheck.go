package repair

import (
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A drive that comes back, after a restart or after it was missing, may hold a stale copy of its data. It is
// therefore "unchecked" until a walk (the Walker's scan of all part records) that began after its return has
// compared it with the records. The chunks that a walk finds missing are reported until a healing pass has
// restored them.

// Check says whether a drive is known to have all chunks that the part records place on it.
type Check struct {
	Unchecked bool
	Missing   int // a lower bound, because a walk stops counting at about 4,096
}

// checkState is the state behind Check. It is guarded by notes.mu, so that a healing pass takes the list of
// missing parts and the matching serial together.
type checkState struct {
	returns uint64 // how often the drive has come back, including the first start
	checked uint64 // the value of returns when the last complete walk began
	missing int
	serial  uint64 // incremented by each walk that finds missing chunks
}

// firstHealRetry is the first delay before the healing of missing chunks is retried. It is short because after a
// cluster restart, the nodes with the other chunks may be up within seconds.
const firstHealRetry = time.Second

// Check returns the state of the drive. Without a Walker, the drive is never unchecked.
func (h *Healer) Check() Check {
	h.notes.mu.Lock()
	defer h.notes.mu.Unlock()
	c := h.notes.check
	return Check{Unchecked: c.checked != c.returns, Missing: c.missing}
}

// Recheck marks the drive as unchecked and starts a walk immediately. Call it when the drive comes back.
func (h *Healer) Recheck() {
	if h.walker == nil {
		return
	}
	h.notes.mu.Lock()
	h.notes.check.returns++
	h.notes.mu.Unlock()
	tick.Wake(h.walker.wake)
}

// returns reports how often the drive has come back. A walk records this number when it begins, so that its result
// does not count for a later return.
func (n *notes) returns() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.check.returns
}

// setMissingAtLeast raises the number of missing chunks. A pass calls it to report the chunks that it could not
// heal before it has ended.
func (n *notes) setMissingAtLeast(chunks int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.check.missing = max(n.check.missing, chunks)
}

// healed sets the number of missing chunks to left, at the end of a pass that has processed the notes in taken. If
// a walk has found missing chunks since the notes were taken, the number is left for the next pass to update.
func (n *notes) healed(taken noted, left int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.check.missing > 0 && n.check.serial == taken.serial {
		n.check.missing = left
	}
}

// untilNextPass returns the maximum time to wait for the next pass. While chunks are missing, the wait doubles
// from firstHealRetry up to the configured interval. The caller passes retry back as last in the next call.
func (h *Healer) untilNextPass(last time.Duration) (wait, retry time.Duration) {
	if h.Check().Missing == 0 {
		return h.cfg.Interval, 0
	}
	retry = min(max(2*last, firstHealRetry), h.cfg.Interval)
	return retry, retry
}

// unchecked reports whether any drive is unchecked.
func (w *Walker) unchecked() bool {
	for _, d := range w.allDrives() {
		if d.healer.Check().Unchecked {
			return true
		}
	}
	return false
}
