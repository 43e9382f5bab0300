package objects

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ErrIndexDamaged reports a counter that no set of primary rows adds up to. A query that gets it
// scans the primary rows instead.
var ErrIndexDamaged = errors.New("the registry index has an impossible counter")

// Shape is what redundancy and slot sizes depend on in a part's layout. Parts of the same shape
// share a RowTally. The order of the chunks is left out, which keeps the number of shapes small.
type Shape struct {
	Group   layout.GroupID // as recorded; 0 for an empty part
	Scheme  layout.Scheme
	Small   bool    // at most layout.BlockSize bytes
	Slots   []uint8 // ascending
	Durable uint32  // bit i: the chunk in Slots[i] is recorded as durable
}

func ShapeOf(l layout.Layout) Shape {
	if len(l.Slots) == 0 {
		return Shape{Small: true}
	}
	s := Shape{Group: l.Group, Scheme: l.Scheme, Small: l.Size <= layout.BlockSize, Slots: slices.Clone(l.Slots)}
	slices.Sort(s.Slots)
	for i, slot := range s.Slots {
		if l.IsDurable(slices.Index(l.Slots, slot)) {
			s.Durable |= 1 << i
		}
	}
	return s
}

// shapeHeadSize is the length of a shape's key without the slots.
const shapeHeadSize = 1 + 4 + 2 + 1 + 4

func (s Shape) Key() []byte {
	key := append(make([]byte, 0, shapeHeadSize+len(s.Slots)), txn.RowTally)
	key = binary.BigEndian.AppendUint32(key, uint32(s.Group))
	var small byte
	if s.Small {
		small = 1
	}
	key = append(key, s.Scheme.Data, s.Scheme.Parity, small)
	return append(binary.BigEndian.AppendUint32(key, s.Durable), s.Slots...)
}

// DecodeShape undoes key.
func DecodeShape(key []byte) (Shape, error) {
	if len(key) < shapeHeadSize || key[7] > 1 {
		return Shape{}, fmt.Errorf("%w: counter key %x", codec.ErrMalformed, key)
	}
	return Shape{
		Group:   layout.GroupID(binary.BigEndian.Uint32(key[1:])),
		Scheme:  layout.Scheme{Data: key[5], Parity: key[6]},
		Small:   key[7] == 1,
		Durable: binary.BigEndian.Uint32(key[8:]),
		Slots:   append([]uint8(nil), key[shapeHeadSize:]...),
	}, nil
}

// GarbageCountKey is the RowTally that counts the entries of the garbage queue.
func GarbageCountKey() []byte { return []byte{txn.RowTally} }

// Tally is the value of a RowTally, or a change to it. A row of zeros is deleted.
//
// The numbers are signed. In a damaged index they may fall below zero, and that must neither stop
// the state machine nor be corrected: the result would depend on where its batches end.
type Tally struct {
	Count      int64 // primary rows
	Bytes      int64 // the sum of Layout.Size
	ChunkBytes int64 // the sum of the size of one chunk of each part, so the bytes in each slot
	Overhead   int64 // how much of Bytes was added by encryption
}

func TallyOf(p *Part) Tally {
	l := &p.Layout
	return Tally{1, l.Size, l.Scheme.ChunkSize(l.Size), l.Size - p.Size}
}

func (t *Tally) Add(u Tally) {
	t.Count += u.Count
	t.Bytes += u.Bytes
	t.ChunkBytes += u.ChunkBytes
	t.Overhead += u.Overhead
}

func (t *Tally) Subtract(u Tally) { t.Add(Tally{-u.Count, -u.Bytes, -u.ChunkBytes, -u.Overhead}) }

// Code codes each number as its two's complement.
func (t *Tally) Code(c *codec.Coder) {
	for _, n := range [...]*int64{&t.Count, &t.Bytes, &t.ChunkBytes, &t.Overhead} {
		u := uint64(*n)
		if c.Uint(&u); c.Decoding {
			*n = int64(u)
		}
	}
}

// EachShape visits the counters of all part rows, in the order of their groups. The index must be
// complete. If it returns ErrIndexDamaged, discard what was visited.
func EachShape(rows pebble.Reader, visit func(Shape, Tally)) error {
	return txn.ScanRange(rows, []byte{txn.RowTally, 0}, []byte{txn.RowTally + 1}, func(key, value []byte) error {
		s, err := DecodeShape(key)
		if err != nil {
			return err
		}
		var t Tally
		if err := codec.Decode(value, t.Code); err != nil {
			return err
		}
		if t.Count <= 0 || t.Bytes < 0 || t.ChunkBytes < 0 || len(s.Slots) != s.Scheme.Total() || bits.Len32(s.Durable) > len(s.Slots) {
			return ErrIndexDamaged
		}
		visit(s, t)
		return nil
	})
}

// GarbageCount returns the number of entries in the garbage queue. The index must be complete.
func GarbageCount(rows pebble.Reader) (int64, error) {
	var t Tally
	if _, err := txn.GetRow(rows, GarbageCountKey(), t.Code); err != nil {
		return 0, err
	}
	if t.Count < 0 {
		return 0, ErrIndexDamaged
	}
	return t.Count, nil
}

// TallySet has tallies by the keys of their rows.
type TallySet map[string]*Tally

func (c TallySet) Of(s Shape) *Tally { return c.at(s.Key()) }

// at returns the tally with a key, and adds an empty one if there is none.
func (c TallySet) at(key []byte) *Tally {
	t := c[string(key)]
	if t == nil {
		t = &Tally{}
		c[string(key)] = t
	}
	return t
}

// List returns the tallies of parts with chunks, in the order of their keys.
func (c TallySet) List() (tallies []layout.Tally, err error) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		s, err := DecodeShape([]byte(key))
		if err != nil {
			return nil, err
		}
		if t := c[key]; t.Count > 0 && len(s.Slots) > 0 {
			l := layout.Layout{Scheme: s.Scheme, Group: s.Group, Slots: s.Slots, Durable: s.Durable}
			tallies = append(tallies, layout.Tally{Layout: l, Parts: t.Count, Bytes: t.Bytes, ChunkBytes: t.ChunkBytes, Overhead: t.Overhead})
		}
	}
	return tallies, nil
}
