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

// The index consists of rows (key-value pairs in Pebble) that the state machine derives from objects, parts and
// the garbage queue, so that queries need not scan those. This file defines the counters in the index. The index
// is built in the background, and is "complete" once it covers all existing data; see IndexComplete.

// ErrIndexDamaged means that a counter in the index has an impossible value, such as a negative one. A query that
// gets this error computes its result by scanning the parts or the garbage queue instead.
var ErrIndexDamaged = errors.New("the registry index has an impossible counter")

// Shape holds the properties of a part's layout that determine its redundancy and the space that it uses in each
// slot of its placement group. The index keeps one counter, a Tally, for all parts of the same shape, so that
// statistics need not scan the parts. A shape says which slots hold chunks, but not which chunk is in which slot.
// This keeps the number of shapes small.
type Shape struct {
	// the placement group as stored in the part record, even if that group has since been split; 0 for an empty
	// part
	Group   layout.GroupID
	Scheme  layout.Scheme
	Small   bool    // the part has at most layout.BlockSize bytes
	Slots   []uint8 // the slots that hold its chunks, in ascending order
	Durable uint32  // bit i is set if the chunk in Slots[i] is recorded as durable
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

// DecodeShape is the inverse of Shape.Key.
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

// GarbageCountKey returns the row key of the Tally that counts the entries in the garbage queue.
func GarbageCountKey() []byte { return []byte{txn.RowTally} }

// Tally is a counter in the index (a txn.RowTally), or a change to a counter. A counter whose fields are all zero
// is deleted.
//
// The fields are signed, and in a damaged index they may become negative. The state machine must neither fail on a
// negative value nor clamp it to zero. It sums the changes of several log entries and writes a counter once for
// each Pebble batch. Nodes end their batches at different log entries, so one node may see a negative intermediate
// value that another node never sees. Reacting to that value would make the nodes diverge.
type Tally struct {
	Count int64 // the number of parts, or of garbage entries
	Bytes int64 // the sum of Layout.Size
	// the sum, over all parts, of the size of one chunk; this is the space that the parts use in each of their
	// slots
	ChunkBytes int64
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

// Code encodes or decodes each field as an unsigned number, in two's complement.
func (t *Tally) Code(c *codec.Coder) {
	for _, n := range [...]*int64{&t.Count, &t.Bytes, &t.ChunkBytes, &t.Overhead} {
		u := uint64(*n)
		if c.Uint(&u); c.Decoding {
			*n = int64(u)
		}
	}
}

// EachShape visits the counter of each shape, in order of placement group. The index must be complete. If
// EachShape returns ErrIndexDamaged, the caller must discard the counters that were passed to visit.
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

// TallySet maps row keys to tallies.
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

// List returns the tallies in the order of their keys. It omits tallies whose Count is not positive. It also omits
// the tally of zero-length parts, which have no chunks.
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
