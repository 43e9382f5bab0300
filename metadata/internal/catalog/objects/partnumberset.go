package objects

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A part row is a key-value pair in Pebble that stores one part record, under its upload ID and part number. An
// upload can be completed with only some of its parts. The rows of the unused parts then remain until their chunks
// have been deleted, and a PartSet says which rows belong to the object.

// PartSet is a set of part numbers, stored as a bitmap. nil is the empty set.
type PartSet []byte

// Has reports whether a number is in the set.
func (s PartSet) Has(n layout.PartNumber) bool {
	i := int(n) / 8
	return i < len(s) && s[i]>>(n%8)&1 == 1
}

// With adds n to the set and returns the result. Like append, it may modify s.
func (s PartSet) With(n layout.PartNumber) PartSet {
	if more := int(n)/8 + 1 - len(s); more > 0 {
		s = append(s, make([]byte, more)...)
	}
	s[n/8] |= 1 << (n % 8)
	return s
}

// Next returns the lowest part number that is at least n and is in the set. If `in` is false, it looks for a
// number that is not in the set instead. If there is no such number, the result is greater than
// layout.MaxPartNumber.
func (s PartSet) Next(n int, in bool) int {
	for n <= int(layout.MaxPartNumber) && s.Has(layout.PartNumber(n)) != in {
		n++
	}
	return n
}

// Code encodes or decodes a set. It rejects the empty set, and also trailing zero bytes, so that each set has only
// one encoding.
func (s *PartSet) Code(c *codec.Coder) {
	c.Bytes((*[]byte)(s), int(layout.MaxPartNumber)/8+1)
	if c.Err == nil && (len(*s) == 0 || (*s)[len(*s)-1] == 0) {
		c.Fail("set of parts ends in nothing")
	}
}

// ScanParts visits the part rows of an upload in order, starting at the part number `first`, until the callback
// returns false. If `in` is true, it visits only the numbers that the set contains. If `in` is false, it visits
// only the numbers that the set lacks. It seeks past the other rows.
func ScanParts(r pebble.Reader, id layout.UploadID, first int, set PartSet, in bool, visit func(value []byte) (more bool, err error)) error {
	next := set.Next(max(first, int(layout.MinPartNumber)), in)
	if next > int(layout.MaxPartNumber) {
		return nil
	}
	it, err := r.NewIter(&pebble.IterOptions{
		LowerBound: PartKey(id, layout.PartNumber(next)), UpperBound: txn.Successor(PartsPrefix(id)),
	})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; {
		n, err := PartNumberOf(it.Key())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		if next := set.Next(n, in); next > int(layout.MaxPartNumber) {
			break
		} else if next > n {
			ok = it.SeekGE(PartKey(id, layout.PartNumber(next)))
			continue
		}
		more, err := visit(it.Value())
		if err != nil {
			return errors.Join(fmt.Errorf("row %q: %w", it.Key(), err), it.Close())
		}
		ok = more && it.Next()
	}
	return it.Close()
}

// AppendParts appends up to limit of the parts that ScanParts visits.
func AppendParts(parts []Part, r pebble.Reader, id layout.UploadID, first int, set PartSet, in bool, limit int) ([]Part, error) {
	if limit <= 0 {
		return parts, nil
	}
	err := ScanParts(r, id, first, set, in, func(value []byte) (bool, error) {
		parts = append(parts, Part{})
		limit--
		return limit > 0, codec.Decode(value, parts[len(parts)-1].Code)
	})
	return parts, err
}

// PartNumberOf returns the part number in the key of a part row.
func PartNumberOf(key []byte) (int, error) {
	if len(key) != len(PartKey(layout.UploadID{}, 0)) {
		return 0, fmt.Errorf("part row %x: %w", key, codec.ErrMalformed)
	}
	return int(binary.BigEndian.Uint16(key[len(key)-2:])), nil
}

// keptParts returns the numbers of the parts that belong to the object of a completed upload. It returns nil if
// every part row of the upload belongs to the object. The set is stored in the garbage queue entry for the
// upload's unused parts, so it exists only while those parts await deletion.
func keptParts(rows pebble.Reader, id layout.UploadID) (PartSet, error) {
	key := GarbageKey(0, 0)
	found, err := txn.GetRow(rows, RestKey(id), func(c *codec.Coder) { c.Fixed(key[1:]) })
	if !found || err != nil {
		return nil, err
	}
	var g Garbage
	err = txn.Find(rows, key, g.Code, codec.ErrMalformed)
	return g.Kept, err
}
