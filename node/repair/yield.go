package repair

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	yieldShare = 5 // at full load, work that can wait takes one part in so many of a store's time
	maxYield   = 10 * time.Second

	// CopyStores is how many stores the copy of a chunk keeps busy.
	CopyStores = 2
)

// Slowdown estimates how many times as long work that can wait takes at a client load from 0 to 1,
// if each piece of it keeps so many stores busy. The load counts twice: it is both the chance that a
// request meets the work, and the share of the time that clients need for themselves.
func Slowdown(load float64, stores int) float64 {
	return 1 + load*load*float64(yieldShare*max(stores, 1)-1)
}

// canWait reports whether a chunk only changes stores, and so do all that wait behind it:
// every group in which this store is getting a slot is whole.
func (h *Healer) canWait(s sick) bool {
	view, moves := h.cfg.View(), false
	for id := range h.unsettled() {
		if g, known := view.Group(id.group); !known || view.Spare(g) < int(g.Scheme.Parity) {
			return false
		}
		moves = moves || id == s.slot()
	}
	return moves && s.part.Layout.IsDurable(s.index)
}

func (h *Healer) urgency(s sick) urgency {
	if h.canWait(s) {
		return moving
	}
	return urgencyOf(s.spare())
}

// ReencodeStores is how many of a cluster's stores the re-encoding of a part keeps busy.
func ReencodeStores(from, to layout.Scheme, stores int) int {
	return min(int(from.Data)+to.Total(), stores)
}
