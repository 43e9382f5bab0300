package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The index consists of rows j, y and Y. They are a function of the primary rows g, o, p and v, and
// derive is that function. Its results are part of the state format.

// primaryKinds are the kinds of row that the index is derived from, in key order.
var primaryKinds = [...]byte{rowGarbage, rowObject, rowPart, rowVersion}

// indexed reports whether a key is that of a primary row.
func indexed(key []byte) bool { return slices.Contains(primaryKinds[:], key[0]) }

// derived is what one primary row contributes to the index. It shares no memory with that row.
type derived struct {
	rows    []derivedRow // rows j and y; no other primary row derives the same keys
	counter []byte       // the key of the row Y that counts it, or nil
	tally   tally        // what it adds to that row
}

type derivedRow struct{ key, value []byte }

// derive returns the contribution of a row to the index. schemeOf returns the scheme of a group,
// which never changes. Nothing else about a group may be used: the row would not be derived again
// when it changes.
func derive(key, value []byte, schemeOf func(layout.GroupID) layout.Scheme) (d derived, err error) {
	switch key[0] {
	case rowGarbage:
		d, err = deriveGarbage(key, value)
	case rowObject:
		d, err = deriveObject(key, value)
	case rowVersion:
		d, err = deriveVersion(key, value)
	case rowPart:
		d, err = derivePart(key, value, schemeOf)
	}
	if err != nil {
		return derived{}, fmt.Errorf("index row %q: %w", key, err)
	}
	return d, nil
}

func deriveGarbage(key, value []byte) (derived, error) {
	var g Garbage
	err := codec.Decode(value, g.code)
	d := derived{counter: garbageCountKey(), tally: tally{Count: 1}}
	if g.Part == nil {
		d.rows = []derivedRow{{key: referenceKey(g.Upload, key)}}
	}
	return d, err
}

// deriveObject decodes only the first fields of the object, because it runs for every write.
func deriveObject(key, value []byte) (derived, error) {
	var id layout.UploadID
	var ref reference
	c := codec.Coder{Buf: value, Decoding: true}
	c.Take(c.Count(0, maxNameSize)) // bucket
	c.Take(c.Count(0, maxKeySize))  // key
	c.Fixed(id[:])
	c.Size(&ref.Size)
	c.Take(c.Count(0, maxNameSize)) // ETag
	codec.Uint(&c, &ref.Parts, maxParts)
	if c.Err != nil {
		return derived{}, c.Err
	}
	if ref.Parts == 0 && id == (layout.UploadID{}) { // only then can it be a stub
		var o Object
		if err := codec.Decode(value, o.code); err != nil || o.Stub != NoStub {
			return derived{}, err
		}
	}
	return ref.derived(id, key)
}

func deriveVersion(key, value []byte) (derived, error) {
	var v versionRow
	if err := codec.Decode(value, v.code); err != nil || v.DeleteMarker || v.Stub != NoStub {
		return derived{}, err
	}
	return reference{v.Parts, v.Size}.derived(v.ID, key)
}

func derivePart(key, value []byte, schemeOf func(layout.GroupID) layout.Scheme) (derived, error) {
	var id layout.UploadID
	if len(key) != 1+len(id)+2 {
		return derived{}, codec.ErrMalformed
	}
	copy(id[:], key[1:])
	var p Part
	if err := codec.Decode(value, p.code); err != nil {
		return derived{}, err
	}
	l := p.Layout
	d := derived{counter: shapeOf(l).key(), tally: tallyOf(&p)}
	for i, slot := range l.Slots {
		if !l.IsDurable(i) || i == 0 && l.Narrow(schemeOf(l.Group)) {
			d.rows = append(d.rows, derivedRow{key: pendingKey(l.Group, slot, id, p.Number)})
		}
	}
	return d, nil
}

// reference is the value of a rowReference for an object or a noncurrent version. One for a garbage
// entry has no value.
type reference struct {
	Parts int
	Size  int64
}

func (r *reference) code(c *codec.Coder) {
	codec.Uint(c, &r.Parts, maxParts)
	c.Size(&r.Size)
}

func (r reference) derived(id layout.UploadID, row []byte) (derived, error) {
	var c codec.Coder
	r.code(&c)
	return derived{rows: []derivedRow{{referenceKey(id, row), c.Buf}}}, c.Err
}

func referencesPrefix(id layout.UploadID) []byte { return rowKey(rowReference, id[:]) }

// referenceKey is the row that says that the primary row with a key references an upload.
func referenceKey(id layout.UploadID, row []byte) []byte {
	return slices.Concat([]byte{rowReference}, id[:], row)
}

// splitReferenceKey undoes referenceKey. row is a part of key.
func splitReferenceKey(key []byte) (id layout.UploadID, row []byte, ok bool) {
	if len(key) <= 1+len(id) {
		return id, nil, false
	}
	copy(id[:], key[1:])
	return id, key[1+len(id):], true
}

const (
	pendingPrefixSize = 1 + 4 + 1
	pendingKeySize    = pendingPrefixSize + len(layout.UploadID{}) + 2
)

func pendingPrefix(group layout.GroupID, slot uint8) []byte {
	key := append(make([]byte, 0, pendingKeySize), rowPending)
	return append(binary.BigEndian.AppendUint32(key, uint32(group)), slot)
}

// pendingKey is the row that says that the holder of a slot has a part to heal or widen.
func pendingKey(group layout.GroupID, slot uint8, id layout.UploadID, n layout.PartNumber) []byte {
	return binary.BigEndian.AppendUint16(append(pendingPrefix(group, slot), id[:]...), uint16(n))
}

// splitPendingKey undoes pendingKey.
func splitPendingKey(key []byte) (group layout.GroupID, slot uint8, id layout.UploadID, n layout.PartNumber, ok bool) {
	if len(key) != pendingKeySize {
		return 0, 0, id, 0, false
	}
	copy(id[:], key[pendingPrefixSize:])
	group = layout.GroupID(binary.BigEndian.Uint32(key[1:]))
	n = layout.PartNumber(binary.BigEndian.Uint16(key[pendingKeySize-2:]))
	return group, key[pendingPrefixSize-1], id, n, true
}
