package background

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/repair"
)

// What a reader finds missing or damaged is HealStatus soon, by the node of its
// store: the reader's node sends word, once, and the reader waits for nothing.

// Bounds of what is known of suspect chunks, on the node that read them and on
// the one that has them.
const (
	maxSuspects    = 4096
	suspectAgain   = 10 * time.Minute
	suspectTimeout = 5 * time.Second
)

// Suspects queues the chunks that could not be read. The registry reports displaced chunks while it
// opens, so the queues exist before the Work that empties them.
type Suspects struct {
	drives *drives.Set
	read   *repair.Suspects // chunks of any node that this node could not read
	own    *repair.Suspects // chunks on this node's drives that some node could not read
}

// NewSuspects returns empty queues for a node with the given drives.
func NewSuspects(set *drives.Set) *Suspects {
	return &Suspects{drives: set, read: repair.NewSuspects(maxSuspects, suspectAgain), own: repair.NewSuspects(maxSuspects, suspectAgain)}
}

// Unreadable takes note of a chunk that could not be read.
func (q *Suspects) Unreadable(upload layout.UploadID, p metadata.Part, i int, err error) {
	missing := errors.Is(err, chunkstore.ErrNotFound) && p.Layout.IsDurable(i)
	if missing || errors.Is(err, chunkstore.ErrCorrupt) {
		q.read.Add(repair.Suspect{Upload: upload, Number: p.Number, Chunk: p.Layout.Chunk(i)})
	}
}

// Displaced takes note of a chunk that went to the former holder of its slot. Every node hears of
// it from its own registry, so no word is sent.
func (q *Suspects) Displaced(d metadata.Displaced) {
	if _, ours := q.drives.Served(d.Holder); ours {
		q.own.Add(repair.Suspect{Upload: d.Upload, Number: d.Number, Chunk: layout.ChunkID{Attempt: d.Attempt, Index: d.Index}})
	}
}

// reportSuspect tells the node that has a suspect chunk. If that fails, the scrub of
// that node finds it, or the next reader.
func (w *Work) reportSuspect(ctx context.Context, x repair.Suspect) {
	parts, err := w.cfg.Registry.PartRows(x.Upload, int(x.Number)-1, 1)
	if err != nil || len(parts) == 0 || parts[0].Layout.Attempt != x.Chunk.Attempt || int(x.Chunk.Index) >= len(parts[0].Layout.Slots) {
		return
	}
	holder, known := w.cfg.View.Holders.ID(parts[0].Layout, int(x.Chunk.Index))
	if !known {
		return
	}
	if _, ours := w.cfg.Drives.Get(holder); ours {
		w.cfg.Suspects.own.Add(x)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, suspectTimeout)
	defer cancel()
	b, err := json.Marshal(suspectNote{Suspect: x, Attempt: x.Chunk.Attempt, Index: x.Chunk.Index})
	if err == nil {
		_, err = w.cfg.Calls.Peers.Call(ctx, w.cfg.View.Current().Stores[holder].Node, calls.Suspect, b)
	}
	if err != nil {
		w.cfg.Logger.Debug("cannot report an unreadable chunk to its node", "chunk", x.Chunk, "err", err)
	}
}

// suspectNote names a chunk of the node that gets it.
type suspectNote struct {
	repair.Suspect
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
}

func (w *Work) HandleSuspect(_ context.Context, _ layout.NodeID, b []byte) ([]byte, error) {
	var note suspectNote
	if err := json.Unmarshal(b, &note); err != nil {
		return nil, fmt.Errorf("suspect chunk: %w", err)
	}
	note.Chunk = layout.ChunkID{Attempt: note.Attempt, Index: note.Index}
	w.cfg.Suspects.own.Add(note.Suspect)
	return nil, nil
}

// healSuspect heals a suspect chunk of this node's stores: that of the one it belongs
// on, the others leave it alone.
func (w *Work) healSuspect(ctx context.Context, x repair.Suspect) {
	for _, s := range w.cfg.Drives.List() {
		if err := s.Workers().Healer.Mend(ctx, x); err != nil && ctx.Err() == nil {
			w.cfg.Logger.Info("cannot heal a chunk that a read found missing or damaged", "chunk", x.Chunk, "store", s.ID(), "err", err)
		}
	}
}

// HealSoon queues the chunks of a part that belong on this node and are not durable.
func (w *Work) HealSoon(view *layout.View, p metadata.OwnedPart) {
	group, _ := view.GroupOf(p.Layout)
	for i, slot := range p.Layout.Slots {
		if _, ours := w.cfg.Drives.Get(group.Slots[slot]); ours && !p.Layout.IsDurable(i) {
			w.cfg.Suspects.own.Add(repair.Suspect{Upload: p.Upload, Number: p.Number, Chunk: p.Layout.Chunk(i)})
		}
	}
}
