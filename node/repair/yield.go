package repair

import (
	"context"
	"math"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Copying a chunk whose slot moved and re-encoding a part restore nothing, so they can wait.
// Both use the drives of other nodes too, so they yield to the clients of any node, by the client
// load: from 0 when idle to 1 when clients keep the cluster busy all the time. As the load grows, a
// store works on fewer parts at a time and rests longer after each. Where clients keep drives or
// processors busy, the work takes longer, and so does the rest.

const (
	yieldShare = 5 // at full load, such work takes one part in so many of a store's time
	maxYield   = 10 * time.Second

	// CopyStores is how many stores the copy of a chunk keeps busy.
	CopyStores = 2
)

// Slowdown is how many times as long work that can wait takes at a client load, if each piece of
// it keeps so many stores busy. Each of them may have such work too, so the more they are, the
// longer the rest. The load counts twice: it is both the chance that a request meets the work, and
// the share of the time that clients need for themselves.
func Slowdown(load float64, stores int) float64 {
	return 1 + load*load*float64(yieldShare*max(stores, 1)-1)
}

// yielding is how one piece of work that can wait gives way to clients.
type yielding struct {
	weight int64   // of the turns that the work takes
	load   float64 // by which it rests afterwards
}

// yieldingFor decides how the work on a chunk or part that can wait is done now.
func (h *Healer) yieldingFor(ctx context.Context, s sick) yielding {
	y := yielding{weight: h.weight(s, false)}
	unyielding := y.weight
	switch {
	case h.cfg.Load != nil:
		y.load = min(max(h.cfg.Load(ctx), 0), 1)
		all, share := int64(h.cfg.AtOnce)*wholeTurn, turnShare(s)
		atOnce := max(1, math.Round((1-y.load)*float64(all/share)))
		y.weight = all / int64(atOnce)
	case h.cfg.Served != nil && h.cfg.Served(ctx):
		y = yielding{weight: h.weight(s, true), load: 1}
	default:
		return y
	}
	if p, err := h.cfg.Records.RepairPolicy(); err == nil && p.Hurries {
		return yielding{weight: min(y.weight, unyielding)}
	}
	return y
}

// rest rests after work that kept so many stores busy for so long.
func (y yielding) rest(ctx context.Context, stores int, worked time.Duration) error {
	if y.load == 0 {
		return nil
	}
	return tick.Sleep(ctx, min(time.Duration((Slowdown(y.load, stores)-1)*float64(worked)), maxYield))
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
func (h *Healer) yieldAfterCopy(ctx context.Context, y yielding, l layout.Layout, took time.Duration) error {
	return y.rest(ctx, CopyStores, took-h.takes(Moved(l, true)))
}

// yieldAfterReencoding rests after a part was read, and written to the stores of a current group.
func (h *Healer) yieldAfterReencoding(ctx context.Context, y yielding, was layout.Layout, took time.Duration) error {
	return y.rest(ctx, ReencodeStores(was.Scheme, h.schemeNow(was), len(h.cfg.View().Stores)), took)
}

// ReencodeStores is how many of a cluster's stores the re-encoding of a part keeps busy.
func ReencodeStores(from, to layout.Scheme, stores int) int {
	return min(int(from.Data)+to.Total(), stores)
}
