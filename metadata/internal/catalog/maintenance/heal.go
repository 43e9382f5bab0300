package maintenance

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// OwnedPart is a part record and the upload it belongs to.
type OwnedPart struct {
	Upload layout.UploadID
	objects.Part
}

// AllParts returns up to limit part records from this node's copy of the registry, ordered by upload ID and part
// number. It continues after prev, or starts at the beginning if prev is nil. The result includes the parts of
// deleted uploads until their chunks have been freed.
func (r *Catalog) AllParts(prev *OwnedPart, limit int) (parts []OwnedPart, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		parts, err = AllParts(rows, prev, limit)
		return err
	})
	return parts, err
}

func AllParts(rows pebble.Reader, prev *OwnedPart, limit int) (parts []OwnedPart, err error) {
	from := []byte{txn.RowPart}
	if prev != nil {
		from = append(objects.PartKey(prev.Upload, prev.Number), 0)
	}
	err = txn.ScanRange(rows, from, []byte{txn.RowPart + 1}, func(k, v []byte) error {
		var p OwnedPart
		if len(parts) >= limit {
			return txn.ErrStop
		}
		if len(k) != 1+len(p.Upload)+2 {
			return codec.ErrMalformed
		}
		copy(p.Upload[:], k[1:])
		err := codec.Decode(v, p.Part.Code)
		parts = append(parts, p)
		return err
	})
	return parts, err
}

// DurableChunk identifies a chunk that healing has rebuilt, and that its drive has reported durable. Index says
// which of the part's k+m chunks it is.
type DurableChunk struct {
	objects.PartRef
	// the placement group's epoch when the chunk was healed; the epoch increases with every change of the group
	Epoch uint32
	Index uint8
}

// MaxDurableChunks is the maximum number of chunks in one call of RecordDurable.
const MaxDurableChunks = 256

// RecordDurable marks chunks as durable in their part records, and reports for each chunk whether the record now
// lists it as durable. A chunk is not recorded if its part was deleted or replaced. Nor is it recorded if its slot
// was assigned to another drive after DurableChunk.Epoch, because the chunk may then be on the wrong drive.
func (r *Catalog) RecordDurable(ctx context.Context, chunks []DurableChunk) (recorded []bool, err error) {
	err = r.db.ProposeFor(ctx, &RecordDurable{chunks}, func(c *codec.Coder) {
		codec.List(c, &recorded, MaxDurableChunks, func(b *bool, c *codec.Coder) { c.Bool(b) })
	})
	if err == nil && len(recorded) != len(chunks) {
		err = fmt.Errorf("%w: %d results for %d chunks", codec.ErrMalformed, len(recorded), len(chunks))
	}
	return recorded, err
}

// RecordDurable is the command that marks chunks as durable. It is idempotent, so it needs no request ID to detect
// duplicates.
type RecordDurable struct {
	Chunks []DurableChunk
}

func (*RecordDurable) CommandKind() txn.Kind { return txn.KindRecordDurable }
func (x *RecordDurable) Code(c *codec.Coder) {
	codec.List(c, &x.Chunks, MaxDurableChunks, func(d *DurableChunk, c *codec.Coder) {
		c.Fixed(d.Upload[:])
		codec.Uint(c, &d.Number, layout.MaxPartNumber)
		c.Fixed(d.Attempt[:])
		c.Uint32(&d.Epoch)
		c.Byte(&d.Index)
	})
}

func (x *RecordDurable) Apply(m *objects.Machine) (r txn.Result, err error) {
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

func (d *DurableChunk) record(m *objects.Machine) (bool, error) {
	key := objects.PartKey(d.Upload, d.Number)
	var p objects.Part
	found, err := m.Get(key, p.Code)
	if !found || err != nil {
		return false, err
	}
	l := &p.Layout
	if l.Attempt != d.Attempt || int(d.Index) >= len(l.Slots) {
		return false, nil
	}
	if g := m.GroupOf(*l); d.Epoch > g.Epoch || d.Epoch < max(g.Move(l.Slots[d.Index]).Epoch, 1) {
		return false, nil // the chunk may be on a drive that does not hold the slot
	}
	if l.IsDurable(int(d.Index)) {
		return true, nil
	}
	l.Durable |= 1 << d.Index
	return true, m.Put(key, p.Code)
}
