package catalog

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// OwnedPart is a part record and the upload it belongs to.
type OwnedPart struct {
	Upload layout.UploadID
	Part
}

// AllParts lists up to limit part rows of this node's copy that come after one
// of them (nil: from the start), in an order of no meaning. Rows of discarded
// uploads are among them until their chunks are gone.
func (r *Catalog) AllParts(after *OwnedPart, limit int) (parts []OwnedPart, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		parts, err = allParts(rows, after, limit)
		return err
	})
	return parts, err
}

func allParts(rows pebble.Reader, after *OwnedPart, limit int) (parts []OwnedPart, err error) {
	from := []byte{rowPart}
	if after != nil {
		from = append(partKey(after.Upload, after.Number), 0)
	}
	err = scanRange(rows, from, []byte{rowPart + 1}, func(k, v []byte) error {
		var p OwnedPart
		if len(parts) >= limit {
			return errStop
		}
		if len(k) != 1+len(p.Upload)+2 {
			return codec.ErrMalformed
		}
		copy(p.Upload[:], k[1:])
		err := codec.Decode(v, p.Part.code)
		parts = append(parts, p)
		return err
	})
	return parts, err
}

// DurableChunk is a chunk that a store reported durable after its part was
// committed.
type DurableChunk struct {
	PartRef
	Epoch uint32 // of the part's group: since then the slot must not have changed hands
	Index uint8
}

// MaxDurableChunks bounds one call of RecordDurable.
const MaxDurableChunks = 256

// RecordDurable has part records name chunks that are durable now, and reports
// for each whether its record does. It does not if the record is another by now,
// or is gone, or if the chunk's slot has changed hands.
func (r *Catalog) RecordDurable(ctx context.Context, chunks []DurableChunk) (recorded []bool, err error) {
	err = r.proposeFor(ctx, &recordDurable{chunks}, func(c *codec.Coder) {
		codec.List(c, &recorded, MaxDurableChunks, func(b *bool, c *codec.Coder) { c.Bool(b) })
	})
	if err == nil && len(recorded) != len(chunks) {
		err = fmt.Errorf("%w: %d results for %d chunks", codec.ErrMalformed, len(recorded), len(chunks))
	}
	return recorded, err
}

// recordDurable needs no memory of having been done: doing it again changes
// nothing.
type recordDurable struct {
	Chunks []DurableChunk
}

func (*recordDurable) kind() commandKind { return kindRecordDurable }
func (x *recordDurable) code(c *codec.Coder) {
	codec.List(c, &x.Chunks, MaxDurableChunks, func(d *DurableChunk, c *codec.Coder) {
		c.Fixed(d.Upload[:])
		codec.Uint(c, &d.Number, layout.MaxPartNumber)
		c.Fixed(d.Attempt[:])
		c.Uint32(&d.Epoch)
		c.Byte(&d.Index)
	})
}

func (x *recordDurable) apply(m *Machine) (r Result, err error) {
	recorded := make([]bool, len(x.Chunks))
	for i, d := range x.Chunks {
		if recorded[i], err = d.record(m); err != nil {
			return r, err
		}
	}
	r.Payload, err = codec.Encode(func(c *codec.Coder) {
		codec.List(c, &recorded, MaxDurableChunks, func(b *bool, c *codec.Coder) { c.Bool(b) })
	})
	return r, err
}

func (d *DurableChunk) record(m *Machine) (bool, error) {
	key := partKey(d.Upload, d.Number)
	var p Part
	found, err := m.get(key, p.code)
	if !found || err != nil {
		return false, err
	}
	l := &p.Layout
	if l.Attempt != d.Attempt || int(d.Index) >= len(l.Slots) {
		return false, nil
	}
	if g := m.groupOf(*l); d.Epoch > g.Epoch || d.Epoch < max(g.Move(l.Slots[d.Index]).Epoch, 1) {
		return false, nil // the slot was another store's
	}
	if l.IsDurable(int(d.Index)) {
		return true, nil
	}
	l.Durable |= 1 << d.Index
	return true, m.put(key, p.code)
}
