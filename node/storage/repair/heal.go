package repair

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// This file heals a single chunk: it verifies the chunk, copies or rebuilds it if necessary, and records it as
// durable. A chunk's label is the metadata stored with it, which describes its part. A turn is the permission to
// work on one chunk, which limits the node's concurrency and bandwidth (see concurrency.go).

// Mend heals a chunk that a read or the scrub found missing or damaged. It does nothing if no record references
// the chunk, or if the chunk belongs on another drive. It blocks while healing is paused.
func (h *Healer) Mend(ctx context.Context, x Suspect) error {
	parts, err := h.cfg.Records.PartRows(x.Upload, int(x.Number)-1, 1)
	if err != nil || len(parts) == 0 || parts[0].Number != x.Number {
		return err
	}
	l, view := parts[0].Layout, h.cfg.View()
	group, known := view.GroupOf(l)
	i := int(x.Chunk.Index)
	if l.Attempt != x.Chunk.Attempt || i >= len(l.Slots) || !known || group.Slots[l.Slots[i]] != h.cfg.Self {
		return nil
	}
	s := newHealItem(view, group, metadata.OwnedPart{Upload: x.Upload, Part: parts[0]}, i)
	t, err := h.takeTurn(ctx, urgencyOf(s.spare()), l)
	if err != nil {
		return err
	}
	defer t.end()
	how, err := h.heal(ctx, t, s)
	if errors.Is(err, errMovedAway) {
		return nil
	}
	if err != nil || how == foundIntact {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sum.Rebuilt++
	return nil
}

var errRecordChanged = errors.New("the part was replaced or deleted")

// heal makes sure that a chunk is intact and durable, and only then records it as durable (safety rule 1: a record
// references only durable chunks). If the chunk is already intact, heal reads it but does not rewrite it. A
// damaged chunk stays in place until its replacement is durable, so that its intact blocks remain readable.
func (h *Healer) heal(ctx context.Context, t *turn, s healItem) (done outcome, err error) {
	l := s.part.Layout
	h.work.RLock()
	defer h.work.RUnlock()
	same := &h.same[int(binary.BigEndian.Uint16(l.Attempt[len(l.Attempt)-2:]))%len(h.same)]
	same.Lock()
	defer same.Unlock()
	switch err = h.verify(ctx, l, s.index); {
	case errors.Is(err, chunkstore.ErrNotFound):
		done, err = h.restore(ctx, t, l, s.index, h.cfg.Store.Create)
	case errors.Is(err, chunkstore.ErrCorrupt):
		if done, err = h.restore(ctx, t, l, s.index, h.cfg.Store.Replace); err != nil {
			h.doubt(l.Chunk(s.index)) // mark it as damaged, so that later passes retry it and health checks report it
		}
	}
	// A slot's new holder is not among the sources, so a failure after a move says nothing about the part.
	if err != nil && h.hasMovedAway(l, s.index) {
		return foundIntact, errMovedAway
	}
	if err != nil {
		// Later passes find a chunk through the registry's index only if it is not recorded as durable. If it is
		// recorded as durable, add its part to the Healer's notes, so that the next pass retries it.
		if l.IsDurable(s.index) {
			h.notes.retry(partID{s.part.Upload, s.part.Number}, true)
		}
		if h.cfg.Unhealed != nil && errors.Is(err, erasure.ErrTooFewShards) && h.cfg.Unhealed(ctx, s.part) {
			err = fmt.Errorf("%w: %w", errPartLost, err)
		}
		if h.cfg.Lost != nil && errors.Is(err, erasure.ErrTooFewShards) && h.holdersRespond(ctx, l) {
			err = errors.Join(err, h.cfg.Lost(ctx, s.part.Upload))
		}
		return foundIntact, err
	}
	h.trust(l.Chunk(s.index))
	return done, h.record(ctx, s)
}

// holdersRespond reports whether every drive of a part responds. If they all do, a chunk that cannot be read is
// really missing or damaged, and not just on a drive that is temporarily offline.
func (h *Healer) holdersRespond(ctx context.Context, l layout.Layout) bool {
	for i := range l.Slots {
		drive, err := h.cfg.Holder(l, i)
		if err == nil {
			_, err = drive.Stat(ctx, l.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) && !errors.Is(err, chunkstore.ErrCorrupt) {
			return false
		}
	}
	return true
}

// outcome says what was needed to heal a chunk.
type outcome int

const (
	foundIntact outcome = iota
	rebuilt
	copied // from a drive that held its slot before
)

// createFunc starts writing a chunk. It is the drive's Create method for a missing chunk, and its Replace method
// for a damaged chunk.
type createFunc func(ctx context.Context, id layout.ChunkID, label []byte) (chunkstore.Writer, error)

// restore writes a missing or damaged chunk. If the chunk's slot has former holders, restore first tries to copy
// the chunk from them. If there are none, or no copy succeeds, it rebuilds the chunk from the other chunks of the
// part.
func (h *Healer) restore(ctx context.Context, t *turn, l layout.Layout, i int, start createFunc) (outcome, error) {
	defer h.restoring.start()()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, former := range h.cfg.Formers(l, i) {
		err := h.copy(ctx, t, l, i, former, start)
		if err == nil || errors.Is(err, errMovedAway) {
			return copied, err
		}
		h.cfg.Logger.Debug("cannot copy a chunk from its previous drive", "chunk", l.Chunk(i), "err", err)
	}
	return rebuilt, h.rebuild(ctx, t, l, i, start)
}

// rebuild computes chunk i from the other chunks of the part, and writes it. If the new chunk replaces a damaged
// one, rebuild always reads it back to verify it. If the chunk was missing, rebuild reads it back only if
// h.readBack selects it, which normally happens for a small sample of the chunks.
func (h *Healer) rebuild(ctx context.Context, t *turn, l layout.Layout, i int, start createFunc) error {
	_, replaces := h.cfg.Store.Size(l.Chunk(i))
	src := h.source(l)
	err := h.write(ctx, t, l, i, start, movedPerByte(l.Scheme, false), func(begin beginFunc) error {
		return h.cfg.Engine.Rebuild(ctx, src, i, func() (erasure.BlockWriter, error) {
			// The label is read after the first blocks of the source chunks, because the read-ahead of their
			// drives may have cached it by then.
			label, err := h.label(ctx, l, src.Others(i))
			if err != nil {
				return nil, err
			}
			return begin(label)
		})
	})
	if err != nil || !replaces && !h.readBack.due() {
		return err
	}
	return h.readBack.note(h.verify(ctx, l, i))
}

// beginFunc creates the chunk with the given label, and returns a writer that observes the healing speed limits.
type beginFunc func(label []byte) (erasure.BlockWriter, error)

// write creates chunk i by calling `start`, and makes it durable. The callback `fill` produces the contents: it
// must call the beginFunc that it is given, and write the blocks to the resulting writer. `moved` is how many
// bytes count against the bandwidth limit for each byte written.
func (h *Healer) write(ctx context.Context, t *turn, l layout.Layout, i int, start createFunc, moved int64, fill func(beginFunc) error) error {
	var w chunkstore.Writer
	counted := countingWriter{total: &h.received}
	defer func() {
		h.received.Add(-counted.uncommitted)
		if w != nil {
			w.Abort() // has no effect after Commit
		}
	}()
	err := fill(func(label []byte) (erasure.BlockWriter, error) {
		begun, err := start(chunkstore.ForHealing(ctx), l.Chunk(i), label)
		if err != nil {
			return nil, err
		}
		w = begun
		counted.next = t.paced(ctx, w, moved)
		return slotWriter{&counted, func() bool { return h.hasMovedAway(l, i) }}, nil
	})
	if err != nil {
		return err
	}
	if err := w.Commit(); err != nil {
		return err
	}
	counted.uncommitted = 0
	h.written.Add(l.Scheme.ChunkSize(l.Size))
	return nil
}

// countingWriter adds the blocks of one chunk to a total as they are written.
type countingWriter struct {
	next        erasure.BlockWriter
	total       *atomic.Int64
	uncommitted int64
}

func (w *countingWriter) WriteBlock(block []byte) error {
	if err := w.next.WriteBlock(block); err != nil {
		return err
	}
	w.uncommitted += int64(len(block))
	w.total.Add(int64(len(block)))
	return nil
}

func (h *Healer) source(l layout.Layout) erasure.Source {
	src := erasure.Source{
		Scheme: l.Scheme, Size: l.Size, Last: ^l.Durable & (1<<len(l.Slots) - 1),
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			return h.open(func(first, count int64) (chunkstore.Reader, error) {
				return holders.Open(ctx, h.cfg.Drives, l, i, first, count)
			}, first, count)
		},
	}
	if h.cfg.Prefer != nil {
		src.Prefer = h.cfg.Prefer(l)
	}
	return src
}

// label returns the first readable label among the given chunks of a part.
func (h *Healer) label(ctx context.Context, l layout.Layout, chunks []int) (label []byte, err error) {
	for _, j := range chunks {
		drive, otherErr := h.cfg.Holder(l, j)
		if otherErr == nil {
			var info chunkstore.Info
			if info, otherErr = drive.Stat(ctx, l.Chunk(j)); otherErr == nil {
				return info.Label, nil
			}
		}
		err = errors.Join(err, otherErr)
	}
	return nil, err
}

// record marks the chunk as durable in the part's record, unless it is marked already. The chunk must be durable.
func (h *Healer) record(ctx context.Context, s healItem) error {
	if s.part.Layout.IsDurable(s.index) {
		return nil
	}
	recorded, err := h.cfg.Records.RecordDurable(ctx, []metadata.DurableChunk{{
		PartRef: metadata.PartRef{Upload: s.part.Upload, Number: s.part.Number, Attempt: s.part.Layout.Attempt},
		Epoch:   s.epoch, Index: uint8(s.index),
	}})
	if err == nil && !recorded[0] {
		return errRecordChanged
	}
	return err
}

var errPartLost = errors.New("the part is lost")
