package repair

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/shares"
)

// A part that was written while stores of its group were away has a narrower
// scheme than others. Once a group is whole again, the part is stored anew, as a
// fresh attempt, and its record is given the new layout; the chunks it had become
// garbage in the same instant. The node that holds its first chunk does it. Should
// two take themselves for that, the record takes the attempt of one.

// maxNarrow is how many narrow parts a pass holds in memory.
const maxNarrow = 1 << 16

// widening is what one pass over the records does for narrow parts.
type widening struct {
	*Healer
	narrow []metadata.OwnedPart
}

// examine notes a narrow part whose first chunk belongs on this store.
func (w *widening) examine(p metadata.OwnedPart, healed *Healed) {
	view, l := w.cfg.View(), p.Layout
	group, known := view.GroupOf(l)
	if known && l.NarrowIn(group.Purpose) && group.Slots[l.Slots[0]] == w.cfg.Self {
		healed.Narrow++
		if len(w.narrow) < maxNarrow { // the next pass finds the others
			w.narrow = append(w.narrow, p)
		}
	}
}

// wideningUrgency is low unless the part has less parity than it will get.
func (w *widening) wideningUrgency(l layout.Layout) urgency {
	if l.Scheme.Parity < w.schemeNow(l).Parity {
		return urgencyOf(int(l.Scheme.Parity))
	}
	return moving
}

// widenAll widens the parts that were noted, as far as that is possible now, and
// for no longer than the pause before a pass: what is missing is more urgent, and
// may have to be found first.
func (w *widening) widenAll(ctx context.Context, healed *Healed) error {
	end := time.Now().Add(w.cfg.Interval)
	for i, p := range w.narrow {
		if i > 0 && time.Now().After(end) {
			return nil
		}
		t, err := w.takeTurn(ctx, w.wideningUrgency(p.Layout), p.Layout)
		if err != nil {
			return err
		}
		began := time.Now()
		moved, err := w.wide.store(ctx, p, w.recorded(p.Layout))
		t.end()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			healed.Widened++
			healed.Narrow--
		case errors.Is(err, metadata.ErrPartChanged): // somebody replaced or deleted it, or it is wide already
			healed.Narrow--
		case !errors.Is(err, errNoWholeGroup):
			w.cfg.Logger.Log(ctx, levelOf(err), "cannot re-encode a part to the full scheme; will retry", "upload", p.Upload, "part", p.Number, "err", err)
		}
		if w.wide.unrecorded != nil || errors.Is(err, shares.ErrBusy) || errors.Is(err, erasure.ErrWriteQuorum) {
			return nil // the next one would fare no better
		}
		if err := w.pay(ctx, began, moved); err != nil {
			return err
		}
	}
	return nil
}
