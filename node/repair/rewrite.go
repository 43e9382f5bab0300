package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
)

var (
	errNoWholeGroup = errors.New("no placement group has all its drives online")
	errOtherBytes   = errors.New("the data does not match the part's metadata")
)

// rewriter stores parts anew, under the scheme that new parts get, and has their records
// name what was stored. It is for one goroutine at a time.
type rewriter struct {
	*Healer
	// swap has a record name a layout whose chunks are durable.
	swap       func(context.Context, metadata.WidenedPart) error
	unrecorded *metadata.WidenedPart // proposed, and the outcome is not known
}

// original is where the payload of a part is read.
type original struct {
	erasure.Source
	label func(context.Context) ([]byte, error) // of its chunks
}

// recorded is the payload in the chunks that the record names.
func (h *Healer) recorded(l layout.Layout) original {
	src := h.source(l)
	return original{src, func(ctx context.Context) ([]byte, error) { return h.label(ctx, l, src.Others(-1)) }}
}

// schemeNow is the scheme under which a part would be stored anew.
func (h *Healer) schemeNow(l layout.Layout) layout.Scheme {
	view := h.cfg.View()
	for _, g := range view.Groups {
		if !g.Old && !g.Ended {
			return view.SchemeIn(g.Purpose, l.Size)
		}
	}
	return l.Scheme
}

// store stores a part anew and has its record name what was stored. An earlier
// attempt of which it is not known whether it was recorded comes first.
func (w *rewriter) store(ctx context.Context, p metadata.OwnedPart, from original) (moved int64, err error) {
	if x := w.unrecorded; x != nil {
		if err := w.commit(ctx, *x); unknown(err) || x.Attempt == p.Layout.Attempt {
			return 0, err
		}
	}
	id, err := w.cfg.Attempt()
	if err != nil {
		return 0, err
	}
	place, ok := layout.PlaceFull(w.cfg.View(), id, p.Layout.Size) // after the attempt began: a slot that moves later refuses it
	if !ok {
		return 0, errNoWholeGroup
	}
	wide := layout.Layout{Attempt: id, Scheme: place.Scheme, Size: p.Layout.Size, Group: place.Group.ID, Slots: place.Slots}
	moved = movedAnew(wide.Size, wide.Scheme)
	if wide.Durable, err = w.encode(ctx, p, from, wide); err != nil {
		w.drop(ctx, wide) // nobody has proposed it
		return moved, err
	}
	return moved, w.commit(ctx, metadata.WidenedPart{
		PartRef: metadata.PartRef{Upload: p.Upload, Number: p.Number, Attempt: p.Layout.Attempt}, Layout: wide,
	})
}

// encode makes all chunks of the new layout durable. A part does not trade a chunk for
// another layout, so fewer are an error.
func (w *rewriter) encode(ctx context.Context, p metadata.OwnedPart, from original, wide layout.Layout) (durable uint32, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var source struct{ io.Reader } // opened once its memory is reserved
	body := w.cfg.Engine.NewEncoder(&source)
	defer body.Close()
	release, err := body.Reserve(ctx, wide.Scheme, wide.Size, erasure.Copy(from.Scheme, from.Size))
	if err != nil {
		return 0, err
	}
	defer release()
	label, err := from.label(ctx)
	if err == nil {
		label, err = w.cfg.Relabel(label, wide)
	}
	if err != nil {
		return 0, err
	}
	r, err := w.cfg.Engine.Open(ctx, from.Source, 0, from.Size)
	if err != nil {
		return 0, err
	}
	defer func() { _ = r.Close() }() // what was read is verified; nothing else can be lost
	source.Reader = r
	chunks, err := body.Write(ctx, w.sink(wide, label))
	if err != nil {
		return 0, err
	}
	defer chunks.Abort() // does nothing once they are committed
	if chunks.Size != p.Layout.Size || !p.Sealed() && metadata.ETag(chunks.MD5) != p.ETag {
		return 0, fmt.Errorf("%w: %d bytes, MD5 %x", errOtherBytes, chunks.Size, chunks.MD5)
	}
	return chunks.Commit()
}

// sink needs every chunk, so it waits for a slow store where a client's write would go on without.
func (h *Healer) sink(l layout.Layout, label []byte) erasure.Sink {
	return erasure.Sink{
		Scheme: l.Scheme, Quorum: len(l.Slots),
		Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
			store, err := h.cfg.Holder(l, i)
			if err != nil {
				return nil, err
			}
			return store.Create(ctx, l.Chunk(i), label)
		},
	}
}

// commit proposes a layout whose chunks are durable. While the outcome is not known it
// stays in mind, to be proposed again before anything else is stored anew.
func (w *rewriter) commit(ctx context.Context, x metadata.WidenedPart) error {
	w.unrecorded = &x
	err := w.swap(ctx, x)
	if unknown(err) {
		return err
	}
	w.unrecorded = nil
	if errors.Is(err, metadata.ErrPartChanged) || errors.Is(err, metadata.ErrSlotsMoved) {
		w.drop(ctx, x.Layout) // it is not recorded and never will be
	}
	return err
}

// unknown reports whether a proposal that failed may have been, or may yet be,
// taken.
func unknown(err error) bool {
	return err != nil && !errors.Is(err, metadata.ErrPartChanged) && !errors.Is(err, metadata.ErrSlotsMoved) &&
		!errors.Is(err, metadata.ErrAttemptFenced) && !errors.Is(err, metadata.ErrInvalid)
}

// dropTime bounds the clean-up after an attempt. What it leaves are orphans.
const dropTime = 10 * time.Second

// drop deletes the chunks of an attempt that no record can name, but for those
// that are yet to come.
func (h *Healer) drop(ctx context.Context, l layout.Layout) {
	ctx, cancel := context.WithTimeout(ctx, dropTime)
	defer cancel()
	for i := range l.Slots {
		store, err := h.cfg.Holder(l, i)
		if err == nil {
			err = store.Delete(ctx, l.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) {
			h.cfg.Logger.Info("cannot delete an unused chunk; garbage collection will free it", "chunk", l.Chunk(i), "err", err)
		}
	}
}

// Reinforce re-encodes one part at once, for a client that waits: the part gets the scheme
// of new parts, with every chunk durable. It ignores the repair bandwidth and a pause, as
// client writes do. Of cfg it needs Records, Engine, View, Stores, Attempt, Relabel and Logger.
func Reinforce(ctx context.Context, cfg HealerConfig, p metadata.OwnedPart) error {
	w := rewriter{Healer: NewHealer(cfg), swap: cfg.Records.Reencode}
	_, err := w.store(ctx, p, w.recorded(p.Layout))
	return err
}
