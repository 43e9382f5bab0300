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

// NamedHere reports for each ref in refs whether the part's record references the upload attempt ref.Attempt. It
// reads this node's copy of the registry, which may lag. Use it only as a cheap way to rule out attempts before
// calling Collectable, which decides whether an attempt's chunks may be deleted.
func (r *Catalog) NamedHere(refs []objects.PartRef) (named []bool, err error) {
	named = make([]bool, len(refs))
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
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

// StillNamed reports for each entry of the garbage queue whether a record still references the entry's chunks.
// That should never happen, so this is a last check before the chunks are deleted (safety rule 3: a referenced
// chunk is never deleted).
//
// Every object version stores its data as the parts of one upload, and copies share that upload. Commands queue an
// upload as garbage when its reference count reaches zero. This check does not use the counts, so that it can
// catch a wrong count. There are three kinds of entries:
//
//   - An entry for a whole upload is referenced if the upload is still open or any object version uses it.
//   - An entry for a single replaced part is referenced if any part record of the upload has the same attempt ID.
//   - An entry for the unused parts of a completed multipart upload lists the parts to keep. It is referenced if
//     some object uses the upload, and that object's part count or size differs from the count or total size of
//     the kept parts.
//
// StillNamed finds the objects in the registry's secondary index, which lists the object versions and queue
// entries of each upload. While the index is incomplete, it scans all versions.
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
	unindexed := map[layout.UploadID][]keptParts{} // by upload, the entries that cannot be checked with the index and need a scan of all versions
	parts := map[layout.UploadID][]int{}           // for each upload, the indexes i for which entries[i] deletes a single part of that upload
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
			named[i], decided, err = referencedInIndex(rows, g, k)
		}
		if err != nil {
			return nil, err
		}
		if !decided {
			unindexed[g.Upload] = append(unindexed[g.Upload], k)
		}
	}
	if err := markReferencedParts(rows, entries, parts, named); err != nil || len(unindexed) == 0 {
		return named, err
	}
	return named, EachStoredVersion(rows, func(o *objects.Object) {
		for _, k := range unindexed[o.ID] {
			named[k.entry] = named[k.entry] || !k.covers(objects.Reference{Parts: o.Parts, Size: o.Size})
		}
	})
}

// markReferencedParts checks the queue entries that delete a single part, and stores the result for entries[i] in
// named[i]. It reads the part records of each upload once, however many entries the upload has.
func markReferencedParts(rows pebble.Reader, entries []objects.Garbage, byUpload map[layout.UploadID][]int, named []bool) error {
	for upload, positions := range byUpload {
		attempts := map[layout.AttemptID]bool{}
		if err := eachAttempt(rows, objects.PartsPrefix(upload), func(a layout.AttemptID) { attempts[a] = true }); err != nil {
			return err
		}
		for _, i := range positions {
			named[i] = attempts[entries[i].Part.Layout.Attempt]
		}
	}
	return nil
}

// referencedInIndex reports whether the index lists an object that still needs any of the parts that the queue
// entry g would delete. The result `decided` is false if the index lists neither such an object nor g itself. An
// index that lacks g is damaged, so it may also lack an object that needs the parts.
func referencedInIndex(rows pebble.Reader, g objects.Garbage, k keptParts) (named, decided bool, err error) {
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

// EachStoredVersion visits every object version that references parts, current or not. rows must be a snapshot.
// Current and noncurrent versions are stored in separate key ranges, so without a snapshot the scan could miss a
// version that moves between them.
func EachStoredVersion(rows pebble.Reader, visit func(*objects.Object)) error {
	var v objects.VersionRow // reused for all rows, because there may be millions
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

// keptParts summarizes the parts of an upload that a garbage entry does not delete.
type keptParts struct {
	entry int // position of the entry in the argument of StillNamed
	parts int
	bytes int64
}

// covers reports whether the number and total size of the kept parts equal the part count and size of the object
// that ref describes.
func (k keptParts) covers(ref objects.Reference) bool {
	return k.parts > 0 && k.parts == ref.Parts && k.bytes == ref.Size
}

func readKept(rows pebble.Reader, entry int, g objects.Garbage) (k keptParts, err error) {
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
