package maintenance

import (
	"bytes"
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// NamedHere reports for each attempt whether the row of that part names it, in
// this node's copy. It is a cheap look before Collectable: a copy may lag.
func (r *Catalog) NamedHere(refs []objects.PartRef) (named []bool, err error) {
	named = make([]bool, len(refs))
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		for i, ref := range refs {
			var p objects.Part
			found, err := txn.GetRow(rows, objects.PartKey(ref.Upload, ref.Number), p.Code)
			if err != nil {
				return err
			}
			named[i] = found && p.Layout.Attempt == ref.Attempt
		}
		return nil
	})
	return named, err
}

// StillNamed reports for each entry of the garbage queue whether, against all rules, a record
// references its chunks. Commands queue garbage by reference counts, and this check does not use
// them. For a whole upload it looks for an open upload and for any version of any object. For one
// part it reads the rows of the upload. For the parts that an object does not list, it compares the
// remaining parts with the object's size.
//
// Objects are found with a seek in the index, or with a scan while the index is incomplete.
func (r *Catalog) StillNamed(ctx context.Context, entries []objects.Garbage) (named []bool, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		named, err = StillNamed(rows, entries)
		return err
	})
	if err == nil {
		err = r.db.Replica.Freeable(ctx)
	}
	return named, err
}

func StillNamed(rows pebble.Reader, entries []objects.Garbage) (named []bool, err error) {
	complete, err := objects.IndexComplete(rows)
	if err != nil {
		return nil, err
	}
	named = make([]bool, len(entries))
	unindexed := map[layout.UploadID][]keptOf{} // entries that need the scan
	parts := map[layout.UploadID][]int{}        // the entries for single parts
	for i, g := range entries {
		if g.Part != nil {
			parts[g.Upload] = append(parts[g.Upload], i)
			continue
		}
		k, err := readKept(rows, i, g)
		if err == nil {
			named[i], err = txn.GetRow(rows, objects.UploadKey(g.Upload), nil)
		}
		decided := named[i]
		if err == nil && !decided && complete {
			named[i], decided, err = namedInIndex(rows, g, k)
		}
		if err != nil {
			return nil, err
		}
		if !decided {
			unindexed[g.Upload] = append(unindexed[g.Upload], k)
		}
	}
	if err := markNamedParts(rows, entries, parts, named); err != nil || len(unindexed) == 0 {
		return named, err
	}
	return named, EachStoredVersion(rows, func(o *objects.Object) {
		for _, k := range unindexed[o.ID] {
			named[k.entry] = named[k.entry] || !k.covers(objects.Reference{Parts: o.Parts, Size: o.Size})
		}
	})
}

// markNamedParts checks the entries for single parts. It reads the rows of each upload once,
// however many entries the upload has.
func markNamedParts(rows pebble.Reader, entries []objects.Garbage, byUpload map[layout.UploadID][]int, named []bool) error {
	for upload, its := range byUpload {
		attempts := map[layout.AttemptID]bool{}
		if err := eachAttempt(rows, objects.PartsPrefix(upload), func(a layout.AttemptID) { attempts[a] = true }); err != nil {
			return err
		}
		for _, i := range its {
			named[i] = attempts[entries[i].Part.Layout.Attempt]
		}
	}
	return nil
}

// namedInIndex reports whether the index has an object that needs more of an upload than an entry
// keeps. An index that lacks the queue entry itself may lack the object too, so it decides nothing.
func namedInIndex(rows pebble.Reader, g objects.Garbage, k keptOf) (named, decided bool, err error) {
	own := objects.GarbageKey(g.Since, g.Sequence)
	err = objects.EachReference(rows, g.Upload, func(row, value []byte) error {
		if row[0] == txn.RowGarbage {
			decided = decided || bytes.Equal(row, own)
			return nil
		}
		var ref objects.Reference
		if named = codec.Decode(value, ref.Code) != nil || !k.covers(ref); named {
			decided = true
			return txn.ErrStop
		}
		return nil
	})
	return named, decided, err
}

// EachStoredVersion visits every version that references parts, current or not. The rows must be
// a snapshot, or a version that moves between the two kinds of row could be missed.
func EachStoredVersion(rows pebble.Reader, visit func(*objects.Object)) error {
	var v objects.VersionRow // one for all rows: there may be millions
	decodeWith := func(code func(*codec.Coder)) func(_, value []byte) error {
		return func(_, value []byte) error {
			v = objects.VersionRow{}
			err := codec.Decode(value, code)
			if !v.DeleteMarker && v.Stub == objects.NoStub {
				visit(&v.Object)
			}
			return err
		}
	}
	if err := txn.Scan(rows, []byte{txn.RowObject}, decodeWith(v.Object.Code)); err != nil {
		return err
	}
	return txn.Scan(rows, []byte{txn.RowVersion}, decodeWith(v.Code))
}

// keptOf is what an entry for every part of an upload leaves to its object.
type keptOf struct {
	entry int // which it is
	parts int
	bytes int64
}

// covers reports whether the parts that are kept are exactly those of an object.
func (k keptOf) covers(ref objects.Reference) bool {
	return k.parts > 0 && k.parts == ref.Parts && k.bytes == ref.Size
}

func readKept(rows pebble.Reader, entry int, g objects.Garbage) (k keptOf, err error) {
	if k.entry = entry; g.Kept == nil {
		return k, nil
	}
	var p objects.Part
	code := p.Code
	err = objects.ScanParts(rows, g.Upload, 0, g.Kept, true, func(value []byte) (bool, error) {
		p = objects.Part{}
		err := codec.Decode(value, code)
		k.parts++
		k.bytes += p.Size
		return true, err
	})
	return k, err
}
