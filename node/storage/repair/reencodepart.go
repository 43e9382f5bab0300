package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

var (
	errNoWritableGroup = errors.New("no placement group has all its drives online")
	errDataMismatch    = errors.New("the data does not match the part's metadata")
)

// rewriter re-encodes parts. It reads a part, and writes it under a new attempt ID with the scheme that new parts
// get. It then proposes a switch: a registry command that changes the part's record to the new layout, which
// describes the new chunks. A rewriter is not safe for concurrent use.
type rewriter struct {
	*Healer
	// swap proposes the registry command that switches a record to a new layout, whose chunks must be durable.
	swap       func(context.Context, metadata.WidenedPart) error
	unrecorded *metadata.WidenedPart // a proposed switch whose outcome is unknown, or nil
}

// partSource is where the payload of a part is read from.
type partSource struct {
	erasure.Source
	label func(context.Context) ([]byte, error) // returns the metadata stored with the source chunks
}

// recorded returns a partSource for the chunks that the part's record references.
func (h *Healer) recorded(l layout.Layout) partSource {
	src := h.source(l)
	return partSource{src, func(ctx context.Context) ([]byte, error) { return h.label(ctx, l, src.Others(-1)) }}
}

// schemeNow returns the scheme that a part would get if it were re-encoded now.
func (h *Healer) schemeNow(l layout.Layout) layout.Scheme {
	view := h.cfg.View()
	for _, g := range view.Groups {
		if !g.Old && !g.Ended {
			return view.SchemeIn(g.Purpose, l.Size)
		}
	}
	return l.Scheme
}

// store re-encodes a part and switches its record to the result. It returns the number of bytes read and written.
//
// If the outcome of an earlier switch is still unknown, store first proposes that switch again. It then returns
// without re-encoding p if the outcome is still unknown, or if the earlier switch was itself for p.
func (w *rewriter) store(ctx context.Context, p metadata.OwnedPart, from partSource) (moved int64, err error) {
	if x := w.unrecorded; x != nil {
		if err := w.commit(ctx, *x); w.unrecorded != nil || x.Attempt == p.Layout.Attempt {
			return 0, err
		}
	}
	id, err := w.cfg.Attempt()
	if err != nil {
		return 0, err
	}
	// The attempt ID must be created before the placement is chosen. The ID contains its creation time, and the
	// registry detects an outdated placement by checking whether a slot has moved since that time.
	place, ok := layout.PlaceFull(w.cfg.View(), id, p.Layout.Size)
	if !ok {
		return 0, errNoWritableGroup
	}
	target := layout.Layout{Attempt: id, Scheme: place.Scheme, Size: p.Layout.Size, Group: place.Group.ID, Slots: place.Slots}
	moved = movedByReencoding(target.Size, target.Scheme)
	if target.Durable, err = w.encode(ctx, p, from, target); err != nil {
		w.drop(ctx, target) // safe, because no switch to this layout was proposed
		return moved, err
	}
	return moved, w.commit(ctx, metadata.WidenedPart{
		PartRef: metadata.PartRef{Upload: p.Upload, Number: p.Number, Attempt: p.Layout.Attempt}, Layout: target,
	})
}

// encode writes all chunks of the new layout, and makes them durable. Unlike an upload, it fails if any chunk is
// missing, because re-encoding must not leave a part degraded.
func (w *rewriter) encode(ctx context.Context, p metadata.OwnedPart, from partSource, target layout.Layout) (durable uint32, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var source struct{ io.Reader } // the reader is set after the memory has been reserved
	body := w.cfg.Engine.NewEncoder(&source)
	defer body.Close()
	release, err := body.Reserve(ctx, target.Scheme, target.Size, erasure.Copy(from.Scheme, from.Size))
	if err != nil {
		return 0, err
	}
	defer release()
	label, err := from.label(ctx)
	if err == nil {
		label, err = w.cfg.Relabel(label, target)
	}
	if err != nil {
		return 0, err
	}
	r, err := w.cfg.Engine.Open(ctx, from.Source, 0, from.Size)
	if err != nil {
		return 0, err
	}
	defer func() { _ = r.Close() }() // all data that was read has been verified, so an error from Close does not matter
	source.Reader = r
	chunks, err := body.Write(ctx, w.sink(target, label))
	if err != nil {
		return 0, err
	}
	defer chunks.Abort() // has no effect after Commit
	if chunks.Size != p.Layout.Size || !p.Sealed() && metadata.ETag(chunks.MD5) != p.ETag {
		return 0, fmt.Errorf("%w: %d bytes, MD5 %x", errDataMismatch, chunks.Size, chunks.MD5)
	}
	return chunks.Commit()
}

// sink returns the destination for the chunks of layout l. Its quorum is all chunks, so the write waits for a slow
// drive, whereas a client's upload would continue without that drive.
func (h *Healer) sink(l layout.Layout, label []byte) erasure.Sink {
	return erasure.Sink{
		Scheme: l.Scheme, Quorum: len(l.Slots),
		Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
			drive, err := h.cfg.Holder(l, i)
			if err != nil {
				return nil, err
			}
			return drive.Create(ctx, l.Chunk(i), label)
		},
	}
}

// commit proposes the switch to a layout whose chunks are durable. If the outcome is unknown and the registry may
// decide later, it keeps the proposal in w.unrecorded, so that rewriter.store repeats it before re-encoding anything else.
func (w *rewriter) commit(ctx context.Context, x metadata.WidenedPart) error {
	w.unrecorded = nil
	err := w.swap(ctx, x)
	switch commit.OutcomeOf(err, x.Layout.Attempt) {
	case commit.Committed:
		return nil
	case commit.Refused, commit.PlaceAgain:
		w.drop(ctx, x.Layout)
	case commit.Unknown:
		if errors.Is(err, metadata.ErrUnavailable) || errors.Is(err, metadata.ErrNotYet) {
			w.unrecorded = &x
		}
	}
	return err
}

// dropTime is the timeout for drop. Any chunks that remain are later deleted as orphans.
const dropTime = 10 * time.Second

// drop deletes the chunks of an attempt that no record can reference. It may miss a chunk that a drive is still
// writing. Such a chunk is later deleted as an orphan.
func (h *Healer) drop(ctx context.Context, l layout.Layout) {
	ctx, cancel := context.WithTimeout(ctx, dropTime)
	defer cancel()
	for i := range l.Slots {
		drive, err := h.cfg.Holder(l, i)
		if err == nil {
			err = drive.Delete(ctx, l.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) {
			h.cfg.Logger.Info("cannot delete an unused chunk; garbage collection will free it", "chunk", l.Chunk(i), "err", err)
		}
	}
}

// Reinforce re-encodes one part immediately, on behalf of a client that waits until the part has more redundancy.
// The part gets the scheme that new parts get, and all its chunks are made durable. Like a client's write,
// Reinforce ignores the repair bandwidth limit, and runs even if healing is paused. It uses only these fields of
// cfg: Records, Engine, View, Stores, Attempt, Relabel and Logger.
func Reinforce(ctx context.Context, cfg HealerConfig, p metadata.OwnedPart) error {
	w := rewriter{Healer: NewHealer(cfg), swap: cfg.Records.Reencode}
	_, err := w.store(ctx, p, w.recorded(p.Layout))
	return err
}
