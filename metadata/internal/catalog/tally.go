package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// errIndexDamaged reports a counter that no set of primary rows adds up to. A query that gets it
// scans the primary rows instead.
var errIndexDamaged = errors.New("the registry index has an impossible counter")

// shape is what redundancy and slot sizes depend on in a part's layout. Parts of the same shape
// share a rowTally. The order of the chunks is left out, which keeps the number of shapes small.
type shape struct {
	Group   layout.GroupID // as recorded; 0 for an empty part
	Scheme  layout.Scheme
	Small   bool    // at most layout.BlockSize bytes
	Slots   []uint8 // ascending
	Durable uint32  // bit i: the chunk in Slots[i] is recorded as durable
}

func shapeOf(l layout.Layout) shape {
	if len(l.Slots) == 0 {
		return shape{Small: true}
	}
	s := shape{Group: l.Group, Scheme: l.Scheme, Small: l.Size <= layout.BlockSize, Slots: slices.Clone(l.Slots)}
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

func (s shape) key() []byte {
	key := append(make([]byte, 0, shapeHeadSize+len(s.Slots)), rowTally)
	key = binary.BigEndian.AppendUint32(key, uint32(s.Group))
	var small byte
	if s.Small {
		small = 1
	}
	key = append(key, s.Scheme.Data, s.Scheme.Parity, small)
	return append(binary.BigEndian.AppendUint32(key, s.Durable), s.Slots...)
}

// decodeShape undoes key.
func decodeShape(key []byte) (shape, error) {
	if len(key) < shapeHeadSize || key[7] > 1 {
		return shape{}, fmt.Errorf("%w: counter key %x", codec.ErrMalformed, key)
	}
	return shape{
		Group:   layout.GroupID(binary.BigEndian.Uint32(key[1:])),
		Scheme:  layout.Scheme{Data: key[5], Parity: key[6]},
		Small:   key[7] == 1,
		Durable: binary.BigEndian.Uint32(key[8:]),
		Slots:   append([]uint8(nil), key[shapeHeadSize:]...),
	}, nil
}

// garbageCountKey is the rowTally that counts the entries of the garbage queue.
func garbageCountKey() []byte { return []byte{rowTally} }

// tally is the value of a rowTally, or a change to it. A row of zeros is deleted.
//
// The numbers are signed. In a damaged index they may fall below zero, and that must neither stop
// the state machine nor be corrected: the result would depend on where its batches end.
type tally struct {
	Count      int64 // primary rows
	Bytes      int64 // the sum of Layout.Size
	ChunkBytes int64 // the sum of the size of one chunk of each part, so the bytes in each slot
	Overhead   int64 // how much of Bytes was added by encryption
}

func tallyOf(p *Part) tally {
	l := &p.Layout
	return tally{1, l.Size, l.Scheme.ChunkSize(l.Size), l.Size - p.Size}
}

func (t *tally) add(u tally) {
	t.Count += u.Count
	t.Bytes += u.Bytes
	t.ChunkBytes += u.ChunkBytes
	t.Overhead += u.Overhead
}

func (t *tally) subtract(u tally) { t.add(tally{-u.Count, -u.Bytes, -u.ChunkBytes, -u.Overhead}) }

// code codes each number as its two's complement.
func (t *tally) code(c *codec.Coder) {
	for _, n := range [...]*int64{&t.Count, &t.Bytes, &t.ChunkBytes, &t.Overhead} {
		u := uint64(*n)
		if c.Uint(&u); c.Decoding {
			*n = int64(u)
		}
	}
}

// eachShape visits the counters of all part rows, in the order of their groups. The index must be
// complete. If it returns errIndexDamaged, discard what was visited.
func eachShape(rows pebble.Reader, visit func(shape, tally)) error {
	return scanRange(rows, []byte{rowTally, 0}, []byte{rowTally + 1}, func(key, value []byte) error {
		s, err := decodeShape(key)
		if err != nil {
			return err
		}
		var t tally
		if err := codec.Decode(value, t.code); err != nil {
			return err
		}
		if t.Count <= 0 || t.Bytes < 0 || t.ChunkBytes < 0 || len(s.Slots) != s.Scheme.Total() || bits.Len32(s.Durable) > len(s.Slots) {
			return errIndexDamaged
		}
		visit(s, t)
		return nil
	})
}

// garbageCount returns the number of entries in the garbage queue. The index must be complete.
func garbageCount(rows pebble.Reader) (int64, error) {
	var t tally
	if _, err := getRow(rows, garbageCountKey(), t.code); err != nil {
		return 0, err
	}
	if t.Count < 0 {
		return 0, errIndexDamaged
	}
	return t.Count, nil
}
