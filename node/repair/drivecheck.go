package repair

import (
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A drive that comes back, after a restart or after it was missing, may lack chunks that it had before. It is
// therefore "unchecked" until a walk has compared it with the part records. A walk is the Walker's scan of all
// part records, and only a walk that began after the drive's return counts.
//
// The walk adds the parts with missing chunks to the notes of the drive's Healer, which are its in-memory list of
// work. A healing pass takes the notes and restores the chunks. Until then, Check reports them as missing.

// Check says whether a drive is known to have all chunks that the part records place on it.
type Check struct {
	Unchecked bool
	Missing   int // number of missing chunks; a lower bound, because a walk stops counting at about 4,096
}

// checkState is the state from which Check is computed. It is guarded by notes.mu, so that a healing pass can take
// the notes and read the field `serial` atomically. If that field has changed by the end of the pass, a walk has
// found more missing chunks in the meantime.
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
// pass calls it while it is still running, to report early the chunks that it could not heal.
func (n *notes) setMissingAtLeast(chunks int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.check.missing = max(n.check.missing, chunks)
}

// healed is called at the end of a healing pass. `taken` holds the notes that the pass took, and `left` is the
// number of chunks that it could not heal. If chunks are being reported as missing, their number becomes `left`.
// Nothing changes if a walk has found missing chunks since the notes were taken, because the pass has not seen
// those chunks.
func (n *notes) healed(taken noted, left int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.check.missing > 0 && n.check.serial == taken.serial {
		n.check.missing = left
	}
}

// untilNextPass returns in `wait` the maximum time until the next healing pass. That is the configured interval if
// no chunks are missing. While chunks are missing, the time starts at firstHealRetry and doubles with each call,
// up to the interval. The caller must pass the result `retry` to the next call.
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
