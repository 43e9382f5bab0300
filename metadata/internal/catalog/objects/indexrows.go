package objects

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A row is a key-value pair in the registry's Pebble database. The index is a set of rows that lets background
// tasks find their work without scanning all objects. It is computed from the primary rows: garbage entries,
// current objects, noncurrent versions and part records. See "The index" in DESIGN.md. The index has three kinds
// of rows:
//
// A RowReference leads from an upload ID back to an object, version or garbage entry that references the parts of
// that upload. A RowPending lists a part that needs healing or re-encoding. A RowTally is a counter of parts or of
// garbage entries.

// Derived is what one primary row contributes to the index. It shares no memory with that row.
type Derived struct {
	Rows    []derivedRow // RowReference and RowPending rows; each of their keys belongs to only one primary row
	Counter []byte       // the key of the RowTally that counts the primary row, or nil
	Tally   Tally        // what the primary row adds to that counter
}

type derivedRow struct{ Key, Value []byte }

// Derive returns the contribution of a row to the index. purposeOf returns the settings (layout.Purpose) of a
// placement group. Derive may use only the fields Scheme and BySize of those settings, which never change. It must
// not use any other property of a group, because rows are not derived again when a group changes.
func Derive(key, value []byte, purposeOf func(layout.GroupID) layout.Purpose) (d Derived, err error) {
	switch key[0] {
	case txn.RowGarbage:
		d, err = deriveGarbage(key, value)
	case txn.RowObject:
		d, err = deriveObject(key, value)
	case txn.RowVersion:
		d, err = deriveVersion(key, value)
	case txn.RowPart:
		d, err = derivePart(key, value, purposeOf)
	}
	if err != nil {
		return Derived{}, fmt.Errorf("index row %q: %w", key, err)
	}
	return d, nil
}

func deriveGarbage(key, value []byte) (Derived, error) {
	var g Garbage
	err := codec.Decode(value, g.Code)
	d := Derived{Counter: GarbageCountKey(), Tally: Tally{Count: 1}}
	if g.Part == nil {
		d.Rows = []derivedRow{{Key: ReferenceKey(g.Upload, key)}}
	}
	return d, err
}

// deriveObject runs for every object write, so for speed it normally decodes only the first fields of the object.
func deriveObject(key, value []byte) (Derived, error) {
	var id layout.UploadID
	var ref Reference
	c := codec.Coder{Buf: value, Decoding: true}
	c.Take(c.Count(0, txn.MaxNameSize)) // bucket
	c.Take(c.Count(0, txn.MaxKeySize))  // key
	c.Fixed(id[:])
	c.Size(&ref.Size)
	c.Take(c.Count(0, txn.MaxNameSize)) // ETag
	codec.Uint(&c, &ref.Parts, txn.MaxParts)
	if c.Err != nil {
		return Derived{}, c.Err
	}
	if ref.Parts == 0 && id == (layout.UploadID{}) { // this may be a stub (a version whose data a migration has not copied yet), which references no upload
		var o Object
		if err := codec.Decode(value, o.Code); err != nil || o.Stub != NoStub {
			return Derived{}, err
		}
	}
	return ref.derived(id, key)
}

func deriveVersion(key, value []byte) (Derived, error) {
	var v VersionRow
	if err := codec.Decode(value, v.Code); err != nil || v.DeleteMarker || v.Stub != NoStub {
		return Derived{}, err
	}
	return Reference{v.Parts, v.Size}.derived(v.ID, key)
}

func derivePart(key, value []byte, purposeOf func(layout.GroupID) layout.Purpose) (Derived, error) {
	var id layout.UploadID
	if len(key) != 1+len(id)+2 {
		return Derived{}, codec.ErrMalformed
	}
	copy(id[:], key[1:])
	var p Part
	if err := codec.Decode(value, p.Code); err != nil {
		return Derived{}, err
	}
	l := p.Layout
	d := Derived{Counter: ShapeOf(l).Key(), Tally: TallyOf(&p)}
	for i, slot := range l.Slots {
		if !l.IsDurable(i) || i == 0 && l.NarrowIn(purposeOf(l.Group)) {
			d.Rows = append(d.Rows, derivedRow{Key: PendingKey(l.Group, slot, id, p.Number)})
		}
	}
	return d, nil
}

// Reference is the value of a RowReference for an object or a noncurrent version. The RowReference for a garbage
// entry has an empty value.
type Reference struct {
	Parts int
	Size  int64
}

func (r *Reference) Code(c *codec.Coder) {
	codec.Uint(c, &r.Parts, txn.MaxParts)
	c.Size(&r.Size)
}

func (r Reference) derived(id layout.UploadID, row []byte) (Derived, error) {
	var c codec.Coder
	r.Code(&c)
	return Derived{Rows: []derivedRow{{ReferenceKey(id, row), c.Buf}}}, c.Err
}

func ReferencesPrefix(id layout.UploadID) []byte { return txn.RowKey(txn.RowReference, id[:]) }

// ReferenceKey returns the key of the index row which records that a primary row references the upload id. row is
// the key of the primary row.
func ReferenceKey(id layout.UploadID, row []byte) []byte {
	return slices.Concat([]byte{txn.RowReference}, id[:], row)
}

// SplitReferenceKey is the inverse of ReferenceKey. row shares memory with key.
func SplitReferenceKey(key []byte) (id layout.UploadID, row []byte, ok bool) {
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

func PendingPrefix(group layout.GroupID, slot uint8) []byte {
	key := append(make([]byte, 0, pendingKeySize), txn.RowPending)
	return append(binary.BigEndian.AppendUint32(key, uint32(group)), slot)
}

// PendingKey returns the key of the index row which records that the drive in a slot of a placement group must
// heal or re-encode a part.
func PendingKey(group layout.GroupID, slot uint8, id layout.UploadID, n layout.PartNumber) []byte {
	return binary.BigEndian.AppendUint16(append(PendingPrefix(group, slot), id[:]...), uint16(n))
}

// SplitPendingKey is the inverse of PendingKey.
func SplitPendingKey(key []byte) (group layout.GroupID, slot uint8, id layout.UploadID, n layout.PartNumber, ok bool) {
	if len(key) != pendingKeySize {
		return 0, 0, id, 0, false
	}
	copy(id[:], key[pendingPrefixSize:])
	group = layout.GroupID(binary.BigEndian.Uint32(key[1:]))
	n = layout.PartNumber(binary.BigEndian.Uint16(key[pendingKeySize-2:]))
	return group, key[pendingPrefixSize-1], id, n, true
}

// EachReference calls visit for each primary row that references an upload, according to the index. It passes the
// key of the primary row and the value of the index row.
func EachReference(rows pebble.Reader, id layout.UploadID, visit func(row, value []byte) error) error {
	return txn.Scan(rows, ReferencesPrefix(id), func(key, value []byte) error {
		_, row, ok := SplitReferenceKey(key)
		if !ok {
			return codec.ErrMalformed
		}
		return visit(row, value)
	})
}
