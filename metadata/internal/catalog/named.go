package catalog

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// PartRef names an attempt at a part.
type PartRef struct {
	Upload  layout.UploadID
	Number  layout.PartNumber
	Attempt layout.AttemptID
}

// NamedHere reports for each attempt whether the row of that part names it, in
// this node's copy. It is a cheap look before Collectable: a copy may lag.
func (r *Catalog) NamedHere(refs []PartRef) (named []bool, err error) {
	named = make([]bool, len(refs))
	err = r.asTheyAre(func(rows pebble.Reader) error {
		for i, ref := range refs {
			var p Part
			found, err := getRow(rows, partKey(ref.Upload, ref.Number), p.code)
			if err != nil {
				return err
			}
			named[i] = found && p.Layout.Attempt == ref.Attempt
		}
		return nil
	})
	return named, err
}

// StillNamed reports for each entry of the garbage queue whether, against all
// rules, something names its chunks. It does not ask what queued them: for a
// whole upload it looks through all versions of all objects and at the open uploads,
// for one part at the rows of its upload, and for what an object does not name at how
// much that object has.
func (r *Catalog) StillNamed(ctx context.Context, entries []Garbage) (named []bool, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		named, err = stillNamed(rows, entries)
		return err
	})
	if err == nil {
		err = r.replica.Freeable(ctx)
	}
	return named, err
}

func stillNamed(rows pebble.Reader, entries []Garbage) (named []bool, err error) {
	named = make([]bool, len(entries))
	uploads := map[layout.UploadID]keptOf{}
	parts := map[layout.UploadID][]int{} // the entries for single parts
	for i, g := range entries {
		switch g.extent() {
		case garbagePart:
			parts[g.Upload] = append(parts[g.Upload], i)
		case garbageRest:
			uploads[g.Upload], err = readKept(rows, i, g)
		default:
			uploads[g.Upload] = keptOf{entry: i}
		}
		if err == nil && g.Part == nil {
			named[i], err = getRow(rows, uploadKey(g.Upload), nil)
		}
		if err != nil {
			return nil, err
		}
	}
	for upload, its := range parts { // the rows of an upload are read once, however many entries it has
		attempts := map[layout.AttemptID]bool{}
		if err := eachAttempt(rows, partsPrefix(upload), func(a layout.AttemptID) { attempts[a] = true }); err != nil {
			return nil, err
		}
		for _, i := range its {
			named[i] = attempts[entries[i].Part.Layout.Attempt]
		}
	}
	if len(uploads) == 0 {
		return named, nil
	}
	return named, eachStoredVersion(rows, func(o *Object) {
		if k, found := uploads[o.ID]; found && (k.parts == 0 || k.parts != o.Parts || k.bytes != o.Size) {
			named[k.entry] = true
		}
	})
}

// eachStoredVersion visits every version that references parts, current or not. The rows must be
// a snapshot, or a version that moves between the two kinds of row could be missed.
func eachStoredVersion(rows pebble.Reader, visit func(*Object)) error {
	var v versionRow // one for all rows: there may be millions
	decodeWith := func(code func(*codec.Coder)) func(_, value []byte) error {
		return func(_, value []byte) error {
			v = versionRow{}
			err := codec.Decode(value, code)
			if !v.DeleteMarker {
				visit(&v.Object)
			}
			return err
		}
	}
	if err := scan(rows, []byte{rowObject}, decodeWith(v.Object.code)); err != nil {
		return err
	}
	return scan(rows, []byte{rowVersion}, decodeWith(v.code))
}

// keptOf is what an entry for every part of an upload leaves to its object.
type keptOf struct {
	entry int // which it is
	parts int
	bytes int64
}

func readKept(rows pebble.Reader, entry int, g Garbage) (k keptOf, err error) {
	k.entry = entry
	var p Part
	code := p.code
	err = scanParts(rows, g.Upload, 0, g.Kept, true, func(value []byte) (bool, error) {
		p = Part{}
		err := codec.Decode(value, code)
		k.parts++
		k.bytes += p.Size
		return true, err
	})
	return k, err
}
