package repair

import "time"

// This file covers low-priority work, such as copying chunks for a rebalance. Such work restores no
// redundancy, so it can wait for clients.

const (
	yieldShare = 5 // at full client load, low-priority work gets 1/yieldShare of a drive's time
	maxYield   = 10 * time.Second

	// CopyDrives is how many drives are busy while a chunk is copied: the source and the destination.
	CopyDrives = 2
)

// Slowdown estimates the factor by which client load, from 0 to 1, slows down low-priority work. `stores` is the
// number of drives that are busy with the work on one chunk or part. The factor ranges from 1 without clients to
// yieldShare*stores at full load.
//
// The load is squared because a higher load has two effects. The work is more likely to delay a client's request,
// and when it does, it must leave a larger share of the time to clients.
func Slowdown(load float64, drives int) float64 {
	return 1 + load*load*float64(yieldShare*max(drives, 1)-1)
}

// canWait reports whether healing the chunk s is low-priority work. Two conditions must hold. First, the chunk is
// recorded as durable, and its slot is moving to this drive, so the chunk only has to be copied. Second, every
// group with a slot that is moving to this drive has its full fault tolerance. Without the second condition, a
// slow copy could delay urgent chunks of another group that come later in the same healing pass.
func (h *Healer) canWait(s healItem) bool {
	view, moves := h.cfg.View(), false
	for id := range h.unsettled() {
		if g, known := view.Group(id.group); !known || view.Spare(g) < int(g.Scheme.Parity) {
			return false
		}
		moves = moves || id == s.slot()
	}
	return moves && s.part.Layout.IsDurable(s.index)
}

func (h *Healer) urgency(s healItem) urgency {
	if h.canWait(s) {
		return moving
	}
	return urgencyOf(s.spare())
}
