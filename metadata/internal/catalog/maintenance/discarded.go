package maintenance

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// DiscardedParts reports for each part whether its chunks are garbage in this node's copy: its
// upload is in the garbage queue, or its row has been removed. The cost does not depend on the
// length of the queue. It needs the index, and known is false while that is incomplete.
//
// The index only locates the queue entry. A part is never discarded without a primary row to
// show for it, so a damaged index can cause extra work but cannot keep a part from being healed.
func (r *Catalog) DiscardedParts(parts []OwnedPart) (discarded []bool, known bool, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) (err error) {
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

// DiscardedPart is DiscardedParts for one part. The index must be complete.
func DiscardedPart(rows pebble.Reader, id layout.UploadID, n layout.PartNumber) (discarded bool, err error) {
	var g objects.Garbage
	err = objects.EachReference(rows, id, func(row, _ []byte) error {
		if row[0] != txn.RowGarbage { // these sort first
			discarded = discarded && g.Kept != nil // an entry for the whole upload of an object is never freed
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
	// The caller read the part earlier, and the collector may have finished with it since.
	found, err := txn.GetRow(rows, objects.PartKey(id, n), nil)
	return !found, err
}

// GarbageCount returns the number of entries in this node's copy of the garbage queue. It reads
// one row of the index, or every key of the queue while the index is incomplete.
func (r *Catalog) GarbageCount() (n int64, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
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
