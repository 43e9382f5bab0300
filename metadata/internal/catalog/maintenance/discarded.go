package maintenance

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// DiscardedParts reports for each part whether it has been deleted, so that healing can skip it. The record of a
// deleted part stays in the registry until the garbage collector has freed its chunks. A part therefore counts as
// deleted if its record is gone, or if an entry in the garbage queue will delete it.
//
// DiscardedParts reads this node's copy of the registry, and its cost does not depend on the length of the queue.
// It needs the secondary index, which lists the queue entries and objects that reference each upload. The result
// `known` is false while that index is incomplete.
//
// The index is used only to locate the queue entry, and the decision is based on the entry itself. A damaged index
// can therefore cause a deleted part to be healed, but cannot keep a live part from being healed.
func (r *Catalog) DiscardedParts(parts []OwnedPart) (discarded []bool, known bool, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		if known, err = objects.IndexComplete(rows); !known || err != nil {
			return err
		}
		discarded = make([]bool, len(parts))
		for i, p := range parts {
			if discarded[i], err = DiscardedPart(rows, p.Upload, p.Number); err != nil {
				return err
			}
		}
		return nil
	})
	return discarded, known, err
}

// DiscardedPart is like DiscardedParts, for one part. The index must be complete.
func DiscardedPart(rows pebble.Reader, id layout.UploadID, n layout.PartNumber) (discarded bool, err error) {
	var g objects.Garbage
	err = objects.EachReference(rows, id, func(row, _ []byte) error {
		if row[0] != txn.RowGarbage { // this row is an object that uses the upload; the index lists all queue entries before the objects
			// g is the upload's queue entry, if it has one, and g.Kept lists the parts that the entry does not
			// delete. If g.Kept is nil, the entry would delete the whole upload. The garbage collector refuses to
			// do that while an object uses the upload, so the part is still live.
			discarded = discarded && g.Kept != nil
			return txn.ErrStop
		}
		g = objects.Garbage{}
		found, err := txn.GetRow(rows, row, g.Code)
		discarded = found && g.Upload == id && g.Part == nil && !g.Kept.Has(n)
		return err
	})
	if discarded || err != nil {
		return discarded, err
	}
	// No queue entry will delete the part. Check that its record still exists, because the garbage collector may
	// have removed both the record and the queue entry since the caller read the part.
	found, err := txn.GetRow(rows, objects.PartKey(id, n), nil)
	return !found, err
}

// GarbageCount returns the number of entries in this node's copy of the garbage queue. It reads a counter from the
// secondary index. While the index is incomplete or damaged, it scans the queue instead.
func (r *Catalog) GarbageCount() (n int64, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		complete, err := objects.IndexComplete(rows)
		if complete && err == nil {
			n, err = objects.GarbageCount(rows)
		}
		if !errors.Is(err, objects.ErrIndexDamaged) && (complete || err != nil) {
			return err
		}
		n = 0
		return txn.Scan(rows, []byte{txn.RowGarbage}, func(_, _ []byte) error { n++; return nil })
	})
	return n, err
}
