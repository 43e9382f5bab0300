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

// The garbage queue says whose chunks nobody will ask for again. The state
// machine fills it; a worker deletes the chunks and then has the rows taken
// away. The part rows of a whole upload, and those its object does not name, stay
// until then: they say where the chunks are.

// Garbage is one entry of the garbage queue: chunks that no record names any
// more.
type Garbage struct {
	Since    layout.RegistryTime
	Sequence uint64 // with Since: which entry it is
	Upload   layout.UploadID
	Part     *Part   // nil: every part of the upload
	Kept     PartSet // of every part: but these, which the upload's object names

	Left int // part rows that are not kept
}

// garbageExtent says which parts of an upload an entry is about.
type garbageExtent = uint8

const (
	GarbageWhole garbageExtent = 0
	GarbagePart  garbageExtent = 1
	GarbageRest  garbageExtent = 2 // all but some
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
func RestKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowRest, id[:]) }

// DiscardPart queues the chunks of a part whose row is about to go, and keeps
// in mind that its attempt was once committed.
func (m *Machine) DiscardPart(id layout.UploadID, p Part) error {
	g := Garbage{Upload: id, Part: &p}
	return errors.Join(
		m.Put(GarbageKey(m.Meta.Time, m.NextSequence()), g.Code),
		m.PutFor(txn.AttemptLifetime, AttemptKey(p.Layout.Attempt), func(*codec.Coder) {}),
	)
}

// DiscardUpload queues all parts an upload has, in one row. Those that were in
// the queue before, as ones its object did not name, are among them.
func (m *Machine) DiscardUpload(id layout.UploadID) error {
	g := Garbage{Upload: id}
	return errors.Join(m.forgetRest(id), m.Put(GarbageKey(m.Meta.Time, m.NextSequence()), g.Code))
}

// discardRest queues all parts of an upload but those its object names, in one
// row however many they are. left says how many.
func (m *Machine) discardRest(id layout.UploadID, named PartSet, left int) error {
	m.Meta.Format = max(m.Meta.Format, txn.RestFormat)
	g := Garbage{Upload: id, Kept: named, Left: left}
	key := GarbageKey(m.Meta.Time, m.NextSequence())
	return errors.Join(m.Put(key, g.Code), m.Put(RestKey(id), func(c *codec.Coder) { c.Fixed(key[1:]) }))
}

// forgetRest takes the row of discardRest back, if there is one.
func (m *Machine) forgetRest(id layout.UploadID) error {
	key := GarbageKey(0, 0)
	found, err := m.Get(RestKey(id), func(c *codec.Coder) { c.Fixed(key[1:]) })
	if !found || err != nil {
		return err
	}
	return errors.Join(m.Delete(key), m.Delete(RestKey(id)))
}

// discardOthers queues each part of an upload but those its object names.
func (m *Machine) discardOthers(id layout.UploadID, named PartSet) error {
	others, err := AppendParts(nil, m.Batch, id, 0, named, false, txn.MaxParts)
	for _, p := range others {
		err = errors.Join(err, m.DiscardPart(id, p), m.Delete(PartKey(id, p.Number)))
	}
	return err
}

// FreedGarbage is what a worker deleted of one entry of the garbage queue: all
// chunks of these parts.
type FreedGarbage struct {
	Since    layout.RegistryTime
	Sequence uint64
	Upload   layout.UploadID
	Parts    []FreedPart // of an entry for more than one part
}

// FreedPart names a part whose chunks are gone.
type FreedPart struct {
	Number  layout.PartNumber
	Attempt layout.AttemptID
}

// Bounds of what one call of FreeGarbage takes.
const (
	MaxFreedEntries = 256
	MaxFreedParts   = 1024 // of one entry
)

// FreeGarbage takes rows away whose chunks are gone. It needs no memory of having
// been done: an entry that is not there any more has been taken away.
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

// Apply refuses the whole command if a part of it makes no sense: then the
// worker is not what it should be.
func (x *FreeGarbage) Apply(m *Machine) (txn.Result, error) {
	for i := range x.Freed {
		if ok, err := x.Freed[i].fits(m); err != nil || !ok {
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

// fits reports whether the entry, if it is still there, is of that upload, gives
// these parts up, and the upload is not open.
func (f *FreedGarbage) fits(m *Machine) (bool, error) {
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

// FreeGarbage takes entries away whose chunks are gone. The parts of an entry for
// more than one are taken away a piece at a time, and the entry with the last.
func (r *Catalog) FreeGarbage(ctx context.Context, freed []FreedGarbage) error {
	return r.db.Do(ctx, &FreeGarbage{Freed: freed})
}

// Garbage lists up to limit entries of this node's copy of the garbage queue,
// oldest first, that come after the given one (nil: from the start).
func (r *Catalog) Garbage(after *Garbage, limit int) (page []Garbage, err error) {
	from := []byte{txn.RowGarbage}
	if after != nil {
		from = append(GarbageKey(after.Since, after.Sequence), 0)
	}
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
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

// GarbageParts lists up to limit part rows that an entry of the garbage queue
// gives up, in this node's copy, with numbers above after (-1: from the lowest).
// An entry for one part has none.
func (r *Catalog) GarbageParts(g Garbage, after, limit int) (parts []Part, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) (err error) {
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
