package catalog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
)

// DiscardedParts reports for each part whether its chunks are garbage in this node's copy: its
// upload is in the garbage queue, or its row has been removed. The cost does not depend on the
// length of the queue. It needs the index, and known is false while that is incomplete.
//
// The index only locates the queue entry. A part is never discarded without a primary row to
// show for it, so a damaged index can cause extra work but cannot keep a part from being healed.
func (r *Catalog) DiscardedParts(parts []OwnedPart) (discarded []bool, known bool, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) (err error) {
		if known, err = indexComplete(rows); !known || err != nil {
			return err
		}
		discarded = make([]bool, len(parts))
		for i, p := range parts {
			if discarded[i], err = discardedPart(rows, p.Upload, p.Number); err != nil {
				return err
			}
		}
		return nil
	})
	return discarded, known, err
}

// discardedPart is DiscardedParts for one part. The index must be complete.
func discardedPart(rows pebble.Reader, id layout.UploadID, n layout.PartNumber) (discarded bool, err error) {
	var g Garbage
	err = eachReference(rows, id, func(row, _ []byte) error {
		if row[0] != rowGarbage { // these sort first
			discarded = discarded && g.Kept != nil // an entry for the whole upload of an object is never freed
			return errStop
		}
		g = Garbage{}
		found, err := getRow(rows, row, g.code)
		discarded = found && g.Upload == id && g.Part == nil && !g.Kept.Has(n)
		return err
	})
	if discarded || err != nil {
		return discarded, err
	}
	// The caller read the part earlier, and the collector may have finished with it since.
	found, err := getRow(rows, partKey(id, n), nil)
	return !found, err
}

// GarbageCount returns the number of entries in this node's copy of the garbage queue. It reads
// one row of the index, or every key of the queue while the index is incomplete.
func (r *Catalog) GarbageCount() (n int64, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		complete, err := indexComplete(rows)
		if complete && err == nil {
			n, err = garbageCount(rows)
		}
		if !errors.Is(err, errIndexDamaged) && (complete || err != nil) {
			return err
		}
		n = 0
		return scan(rows, []byte{rowGarbage}, func(_, _ []byte) error { n++; return nil })
	})
	return n, err
}
