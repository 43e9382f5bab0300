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

// A "narrow" part was written with fewer erasure coding shards than usual because drives of its placement group
// were offline. Once a group has all its drives again, the Healer of the drive with the part's first chunk
// re-encodes the part as a new attempt. One registry command then switches the record to the new layout and turns
// the old chunks into garbage. If two nodes both re-encode a part, the registry accepts only one result.

// maxNarrow is the most narrow parts that a pass holds in memory.
const maxNarrow = 1 << 16

// narrowParts collects the narrow parts that one healing pass finds.
type narrowParts struct {
	*Healer
	narrow []metadata.OwnedPart
}

// examine collects a part if it is narrow and its first chunk belongs on this drive.
func (w *narrowParts) examine(p metadata.OwnedPart, healed *Healed) {
	view, l := w.cfg.View(), p.Layout
	group, known := view.GroupOf(l)
	if known && l.NarrowIn(group.Purpose) && group.Slots[l.Slots[0]] == w.cfg.Self {
		healed.Narrow++
		if len(w.narrow) < maxNarrow { // the next pass finds the others
			w.narrow = append(w.narrow, p)
		}
	}
}

// reencodeUrgency returns the urgency of re-encoding a narrow part. It is low, like that of a slot move, unless
// the part will gain parity shards.
func (w *narrowParts) reencodeUrgency(l layout.Layout) urgency {
	if l.Scheme.Parity < w.schemeNow(l).Parity {
		return urgencyOf(int(l.Scheme.Parity))
	}
	return moving
}

// reencodeAll re-encodes the collected parts, as far as that is possible now. It stops after
// HealerConfig.Interval, so that the next pass can look for missing chunks, which are more urgent.
func (w *narrowParts) reencodeAll(ctx context.Context, healed *Healed) error {
	end := time.Now().Add(w.cfg.Interval)
	for i, p := range w.narrow {
		if i > 0 && time.Now().After(end) {
			return nil
		}
		t, err := w.takeTurn(ctx, w.reencodeUrgency(p.Layout), p.Layout)
		if err != nil {
			return err
		}
		began := time.Now()
		moved, err := w.narrowRewriter.store(ctx, p, w.recorded(p.Layout))
		t.end()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			healed.Widened++
			healed.Narrow--
		case errors.Is(err, metadata.ErrPartChanged): // the part was replaced, deleted or already re-encoded
			healed.Narrow--
		case !errors.Is(err, errNoWritableGroup):
			w.cfg.Logger.Log(ctx, levelOf(err), "cannot re-encode a part to the full scheme; will retry", "upload", p.Upload, "part", p.Number, "err", err)
		}
		if w.narrowRewriter.unrecorded != nil || errors.Is(err, shares.ErrBusy) || errors.Is(err, erasure.ErrWriteQuorum) {
			return nil // the remaining parts would fail in the same way
		}
		if err := w.waitForBandwidth(ctx, began, moved); err != nil {
			return err
		}
	}
	return nil
}
