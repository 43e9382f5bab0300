package repair

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// A "narrow" part was written with fewer erasure coding shards than usual because drives of its placement group
// were offline. The Healer of the drive with the part's first chunk is responsible for it. As soon as some group
// has all its drives online, that Healer re-encodes the part into such a group, under a new attempt ID. One
// registry command then switches the record to the new chunks, and adds the old chunks to the garbage queue. If
// two nodes both re-encode a part, the registry accepts only one result.

// maxNarrow limits how many narrow parts a healing pass holds in memory.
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
		if len(w.narrow) < maxNarrow { // parts beyond this limit are left to the next pass
			w.narrow = append(w.narrow, p)
		}
	}
}

// reencodeUrgency returns the priority of re-encoding a narrow part with layout l. If the part will gain parity
// shards, the priority depends on how many failures the part can survive now. If it will not, the priority is as
// low as that of moving a slot.
func (w *narrowParts) reencodeUrgency(l layout.Layout) urgency {
	if l.Scheme.Parity < w.schemeNow(l).Parity {
		return urgencyOf(int(l.Scheme.Parity))
	}
	return moving
}

// uploadsAreFull reports whether a new part of size bytes (-1 if unknown) would get the full scheme.
func uploadsAreFull(view *layout.View, size int64) bool {
	p, err := layout.Place(view, layout.AttemptID{}, size)
	return err == nil && p.Group.IsFull(p.Scheme, size)
}

// reencodeAll tries to re-encode the collected parts, and leaves those that fail to a later pass. It stops after
// HealerConfig.Interval, so that the next pass can look for missing chunks, which are more urgent.
func (w *narrowParts) reencodeAll(ctx context.Context, healed *Healed) error {
	end := time.Now().Add(w.cfg.interval().Get())
	for i, p := range w.narrow {
		if i > 0 && time.Now().After(end) {
			return nil
		}
		urgency := w.reencodeUrgency(p.Layout)
		if urgency == moving && !uploadsAreFull(w.cfg.View(), p.Layout.Size) {
			continue // the part would gain no parity, which is not worth writing to a drive that uploads avoid
		}
		t, err := w.takeTurn(ctx, urgency, p.Layout)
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
			return nil // the registry, memory or drives are unavailable, so the remaining parts would fail too
		}
		if err := w.waitForBandwidth(ctx, began, moved); err != nil {
			return err
		}
	}
	return nil
}
