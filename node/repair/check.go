package repair

import (
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A drive that comes back may be an older copy of itself. It is unchecked until a walk that began
// after its return has compared it with the records. The chunks that a walk finds missing count
// from that moment until a pass has healed them.

// Check is what is known about whether a drive has the chunks that the records say it has.
type Check struct {
	Unchecked bool
	Missing   int // a lower bound: a walk stops counting at about 4,096
}

// checkState is guarded by notes.mu, so that a pass takes the notes and their serial together.
type checkState struct {
	returns uint64 // how often the drive has come back, including the start
	checked uint64 // returns when the last complete walk began
	missing int
	serial  uint64 // of the last walk that found missing chunks
}

// firstHealRetry is the first pause before missing chunks are tried again. After a start, the nodes
// that have the other chunks may be only seconds behind.
const firstHealRetry = time.Second

// Check returns the state of the drive. Without a Walker, the drive is never unchecked.
func (h *Healer) Check() Check {
	h.notes.mu.Lock()
	defer h.notes.mu.Unlock()
	c := h.notes.check
	return Check{Unchecked: c.checked != c.returns, Missing: c.missing}
}

// Recheck makes the drive unchecked, and starts a walk at once. Call it when the drive comes back.
func (h *Healer) Recheck() {
	if h.walker == nil {
		return
	}
	h.notes.mu.Lock()
	h.notes.check.returns++
	h.notes.mu.Unlock()
	tick.Wake(h.walker.wake)
}

// returns is the value for the findings of a walk that begins now.
func (n *notes) returns() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.check.returns
}

// lacks counts chunks as missing before the pass that could not heal them has ended.
func (n *notes) lacks(chunks int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.check.missing = max(n.check.missing, chunks)
}

// healed ends a pass that has dealt with all the notes it took. If a walk has found more since, that is
// left to the next pass.
func (n *notes) healed(taken noted, left int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.check.missing > 0 && n.check.serial == taken.serial {
		n.check.missing = left
	}
}

// untilNextPass returns the longest wait for the next pass. It doubles while chunks stay missing.
func (h *Healer) untilNextPass(last time.Duration) (wait, retry time.Duration) {
	if h.Check().Missing == 0 {
		return h.cfg.Interval, 0
	}
	retry = min(max(2*last, firstHealRetry), h.cfg.Interval)
	return retry, retry
}

// unchecked reports whether any drive waits for its check.
func (w *Walker) unchecked() bool {
	for _, d := range w.allDrives() {
		if d.healer.Check().Unchecked {
			return true
		}
	}
	return false
}
