package repair

import (
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A drive that comes back, after a restart or after it was missing, may lack chunks that it had before. It is
// therefore "unchecked" until a walk has compared it with the part records. A walk is the Walker's scan of all
// part records, and only a walk that began after the drive came back counts.
//
// The drive's Healer keeps an in-memory list of parts that need work, called its notes. The walk adds each part
// with a missing chunk to the notes. A healing pass later removes the parts from the notes and restores their
// chunks. Until they are restored, Healer.Check reports the chunks as missing.

// Check says whether a drive is known to have all chunks that the part records place on it.
type Check struct {
	Unchecked bool
	Missing   int // number of missing chunks; a lower bound, because a walk stops counting at about 4,096
}

// checkState is the state from which Check is computed. It is guarded by notes.mu, so that a healing pass can
// remove the parts from the notes and read the field `serial` in one atomic step. If that field has changed by the
// end of the pass, a walk has found more missing chunks in the meantime.
type checkState struct {
	returns uint64 // how often the drive has come back, including the first start
	checked uint64 // the value of the field `returns` when the last complete walk began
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

// returns reports how often the drive has come back. A walk records this number when it begins. If the drive comes
// back again during the walk, the numbers differ, and the drive stays unchecked.
func (n *notes) returns() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.check.returns
}

// setMissingAtLeast raises the number of missing chunks to the given value, unless it is higher already. A healing
// pass calls it with the number of chunks that it could not heal, so that Check reports them before the pass ends.
func (n *notes) setMissingAtLeast(chunks int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.check.missing = max(n.check.missing, chunks)
}

// healed updates the number of missing chunks at the end of a healing pass. `taken` is what the pass removed from
// the notes when it began, and `left` is the number of chunks that it could not heal. If the number of missing
// chunks is above zero, healed sets it to `left`. However, if a walk has found missing chunks since the pass
// began, the number stays unchanged, because `left` does not include those chunks.
func (n *notes) healed(taken noted, left int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.check.missing > 0 && n.check.serial == taken.serial {
		n.check.missing = left
	}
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
