package objects

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The garbage queue lists chunks that are no longer needed. The state machine adds entries to the queue. The
// garbage collector in node/storage/repair deletes their chunks, and then proposes FreeGarbage to remove the entries.
//
// Each part record is stored in a part row, a key-value pair under the upload ID and part number. The record says
// where the part's chunks are, so it must be kept until they are deleted. An entry for a single part contains a
// copy of the record. An entry for several parts does not, so their part rows remain until FreeGarbage removes
// them.

// Garbage is one entry of the garbage queue. It covers a single part, all parts of an upload, or all parts of an
// upload except those in Kept.
type Garbage struct {
	Since    layout.RegistryTime
	Sequence uint64 // Since and Sequence together identify the entry
	Upload   layout.UploadID
	Part     *Part   // the single part; nil if the entry covers several parts
	Kept     PartSet // if not nil, the upload was completed with only these parts, and its other parts are garbage

	Left int // if Kept is set, the number of part rows that remain to be freed
}

// garbageExtent says which parts of an upload an entry covers.
type garbageExtent = uint8

const (
	GarbageWhole garbageExtent = 0
	GarbagePart  garbageExtent = 1
	GarbageRest  garbageExtent = 2 // all parts except those in Kept
)

func (g *Garbage) Extent() garbageExtent {
	switch {
	case g.Part != nil:
		return GarbagePart
	case g.Kept != nil:
		return GarbageRest
	}
	return GarbageWhole
}

func (g *Garbage) Code(c *codec.Coder) {
	c.Fixed(g.Upload[:])
	extent := g.Extent()
	c.Byte(&extent)
	switch extent {
	case GarbageWhole:
	case GarbagePart:
		if c.Decoding {
			g.Part = &Part{}
		}
		g.Part.codeBare(c)
	case GarbageRest:
		codec.Uint(c, &g.Left, txn.MaxParts)
		g.Kept.Code(c)
	default:
		c.Fail("garbage of extent %d", extent)
	}
}

func DecodeGarbage(key, value []byte, g *Garbage) error {
	if len(key) != 17 {
		return fmt.Errorf("garbage row %x: %w", key, codec.ErrMalformed)
	}
	g.Since = layout.RegistryTime(binary.BigEndian.Uint64(key[1:]))
	g.Sequence = binary.BigEndian.Uint64(key[9:])
	if err := codec.Decode(value, g.Code); err != nil {
		return fmt.Errorf("garbage row %x: %w", key, err)
	}
	return nil
}

func GarbageKey(t layout.RegistryTime, seq uint64) []byte {
	return txn.Be64(txn.Be64([]byte{txn.RowGarbage}, uint64(t)), seq)
}

// RestKey returns the key of the row that points to the garbage entry that discardRest wrote for an upload.
func RestKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowRest, id[:]) }

// DiscardPart adds a single part to the garbage queue. The caller must delete or overwrite the part's row.
//
// DiscardPart also stores the part's attempt ID in a separate row (AttemptKey). If a delayed duplicate of the
// part's CommitPart command arrives, it finds that row and does not write the part record again.
func (m *Machine) DiscardPart(id layout.UploadID, p Part) error {
	g := Garbage{Upload: id, Part: &p}
	return errors.Join(
		m.Put(GarbageKey(m.Meta.Time, m.NextSequence()), g.Code),
		m.PutFor(txn.AttemptLifetime, AttemptKey(p.Layout.Attempt), func(*codec.Coder) {}),
	)
}

// DiscardUpload adds all parts of an upload to the garbage queue, as one entry. The new entry replaces the entry
// that discardRest may have written for the upload's unused parts.
func (m *Machine) DiscardUpload(id layout.UploadID) error {
	g := Garbage{Upload: id}
	return errors.Join(m.forgetRest(id), m.Put(GarbageKey(m.Meta.Time, m.NextSequence()), g.Code))
}

// discardRest is called when an upload is completed with only some of its parts. It adds the unused parts to the
// garbage queue, as one entry. `named` is the set of parts that the new object uses, and `left` is the number of
// unused parts.
func (m *Machine) discardRest(id layout.UploadID, named PartSet, left int) error {
	m.Meta.Format = max(m.Meta.Format, txn.RestFormat)
	g := Garbage{Upload: id, Kept: named, Left: left}
	key := GarbageKey(m.Meta.Time, m.NextSequence())
	return errors.Join(m.Put(key, g.Code), m.Put(RestKey(id), func(c *codec.Coder) { c.Fixed(key[1:]) }))
}

// forgetRest deletes the entry that discardRest wrote for an upload, if there is one.
func (m *Machine) forgetRest(id layout.UploadID) error {
	key := GarbageKey(0, 0)
	found, err := m.Get(RestKey(id), func(c *codec.Coder) { c.Fixed(key[1:]) })
	if !found || err != nil {
		return err
	}
	return errors.Join(m.Delete(key), m.Delete(RestKey(id)))
}

// discardOthers is like discardRest, but writes one entry for each part and deletes the part's row.
func (m *Machine) discardOthers(id layout.UploadID, named PartSet) error {
	others, err := AppendParts(nil, m.Batch, id, 0, named, false, txn.MaxParts)
	for _, p := range others {
		err = errors.Join(err, m.DiscardPart(id, p), m.Delete(PartKey(id, p.Number)))
	}
	return err
}

// FreedGarbage reports that the garbage collector has deleted chunks of one entry of the garbage queue.
type FreedGarbage struct {
	Since    layout.RegistryTime
	Sequence uint64
	Upload   layout.UploadID
	Parts    []FreedPart // the parts whose chunks are all deleted; empty if the entry is for a single part
}

// FreedPart identifies a part whose chunks have been deleted.
type FreedPart struct {
	Number  layout.PartNumber
	Attempt layout.AttemptID
}

// Limits of one call of FreeGarbage.
const (
	MaxFreedEntries = 256
	MaxFreedParts   = 1024 // for each entry
)

// FreeGarbage is the command that removes garbage entries and part rows whose chunks have been deleted. It is
// idempotent, because it ignores entries and rows that no longer exist.
type FreeGarbage struct {
	Freed []FreedGarbage
}

func (*FreeGarbage) CommandKind() txn.Kind { return txn.KindFreeGarbage }
func (x *FreeGarbage) Code(c *codec.Coder) {
	codec.List(c, &x.Freed, MaxFreedEntries, (*FreedGarbage).Code)
}

func (f *FreedGarbage) Code(c *codec.Coder) {
	c.Uint((*uint64)(&f.Since))
	c.Uint(&f.Sequence)
	c.Fixed(f.Upload[:])
	codec.List(c, &f.Parts, MaxFreedParts, func(p *FreedPart, c *codec.Coder) {
		codec.Uint(c, &p.Number, layout.MaxPartNumber)
		c.Fixed(p.Attempt[:])
	})
}

// Apply refuses the whole command if any entry in it is invalid, because that indicates a bug in the garbage
// collector.
func (x *FreeGarbage) Apply(m *Machine) (txn.Result, error) {
	for i := range x.Freed {
		if ok, err := x.Freed[i].matchesQueue(m); err != nil || !ok {
			return txn.Refuse(txn.ErrInvalid), err
		}
	}
	for i := range x.Freed {
		if err := x.Freed[i].free(m); err != nil {
			return txn.Result{}, err
		}
	}
	return txn.Result{}, nil
}

// matchesQueue reports whether f is consistent with the queue entry that it identifies. That entry must belong to
// f.Upload. If the entry covers a single part, f.Parts must be empty. If it covers several parts, none of f.Parts
// may be in Kept, and the upload must not be open. matchesQueue also returns true if the entry no longer exists.
func (f *FreedGarbage) matchesQueue(m *Machine) (bool, error) {
	var g Garbage
	found, err := m.Get(GarbageKey(f.Since, f.Sequence), g.Code)
	if !found || err != nil {
		return err == nil, err
	}
	if g.Upload != f.Upload || g.Part != nil && len(f.Parts) > 0 {
		return false, nil
	}
	if g.Part != nil {
		return true, nil
	}
	for _, p := range f.Parts {
		if g.Kept.Has(p.Number) {
			return false, nil
		}
	}
	open, err := m.Has(UploadKey(f.Upload))
	return !open, err
}

func (f *FreedGarbage) free(m *Machine) error {
	key := GarbageKey(f.Since, f.Sequence)
	var g Garbage
	if found, err := m.Get(key, g.Code); !found || err != nil {
		return err
	}
	if g.Part != nil {
		return m.Delete(key)
	}
	for _, p := range f.Parts {
		var row Part
		found, err := m.Get(PartKey(f.Upload, p.Number), row.Code)
		if err != nil {
			return err
		}
		if found && row.Layout.Attempt == p.Attempt {
			if err := m.Delete(PartKey(f.Upload, p.Number)); err != nil {
				return err
			}
			g.Left--
		}
	}
	if g.Kept != nil && g.Left > 0 {
		return m.Put(key, g.Code)
	} else if g.Kept != nil {
		return m.forgetRest(f.Upload)
	}
	none, err := txn.Empty(m.Batch, PartsPrefix(f.Upload))
	if !none || err != nil {
		return err
	}
	return m.Delete(key)
}

// FreeGarbage removes garbage entries and part rows whose chunks have been deleted. The part rows of an entry may
// be removed over several calls. The entry itself is removed together with its last part row.
func (r *Catalog) FreeGarbage(ctx context.Context, freed []FreedGarbage) error {
	return r.db.Do(ctx, &FreeGarbage{Freed: freed})
}

// Garbage returns up to limit entries of the garbage queue, oldest first. `after` is the last entry of the
// previous page, or nil for the first page. Garbage reads this node's copy of the registry, which may lag.
func (r *Catalog) Garbage(after *Garbage, limit int) (page []Garbage, err error) {
	from := []byte{txn.RowGarbage}
	if after != nil {
		from = append(GarbageKey(after.Since, after.Sequence), 0)
	}
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		return txn.ScanRange(rows, from, []byte{txn.RowGarbage + 1}, func(k, v []byte) error {
			if len(page) >= limit {
				return txn.ErrStop
			}
			page = append(page, Garbage{})
			return DecodeGarbage(k, v, &page[len(page)-1])
		})
	})
	return page, err
}

// GarbageParts returns up to limit of the part rows that a garbage entry covers, with part numbers greater than
// `after`. Pass -1 to start at the first part. It returns nothing if the entry covers a single part. It reads this
// node's copy of the registry, which may lag.
func (r *Catalog) GarbageParts(g Garbage, after, limit int) (parts []Part, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		parts, err = GarbageParts(rows, &g, after, limit)
		return err
	})
	return parts, err
}

func GarbageParts(rows pebble.Reader, g *Garbage, after, limit int) (parts []Part, err error) {
	if g.Part != nil {
		return nil, nil
	}
	return AppendParts(nil, rows, g.Upload, after+1, g.Kept, false, limit)
}
