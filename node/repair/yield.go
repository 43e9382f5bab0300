package repair

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Copying a chunk whose slot moved and re-encoding a part restore nothing, so they can wait.
// Both use the drives of other nodes too. While any node has clients, they yield: a store does
// one at a time, and rests after each. Where clients keep drives or processors busy, the
// work takes longer, and so does the rest.

const (
	yieldShare = 5 // such work takes one part in so many of a store's time
	maxYield   = 10 * time.Second
)

// yields reports whether work that can wait is to yield now.
func (h *Healer) yields(ctx context.Context) bool {
	if h.cfg.Served == nil {
		return false
	}
	p, err := h.cfg.Records.RepairPolicy()
	return (err != nil || !p.Hurries) && h.cfg.Served(ctx)
}

// yield rests after work that kept so many stores busy for so long. Each of them may have such
// work too, so the more they are, the longer the rest.
func yield(ctx context.Context, stores int, worked time.Duration) error {
	return rest(ctx, min(time.Duration(yieldShare*stores-1)*worked, maxYield))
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

// yieldAfterCopy rests after a chunk was copied. What the bandwidth made that last was no work.
func (h *Healer) yieldAfterCopy(ctx context.Context, l layout.Layout, took time.Duration) error {
	return yield(ctx, 2, took-h.takes(Moved(l, true)))
}

// yieldAfterReencoding rests after a part was read, and written to the stores of a current group.
func (h *Healer) yieldAfterReencoding(ctx context.Context, was layout.Layout, took time.Duration) error {
	stores := int(was.Scheme.Data) + h.schemeNow(was).Total()
	return yield(ctx, min(stores, len(h.cfg.View().Stores)), took)
}
