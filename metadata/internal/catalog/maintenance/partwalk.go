package maintenance

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReadLayouts fills page with the part rows of this node's copy that follow after (nil: from the
// start), in the order of AllParts, and returns how many it read. It leaves out salts and
// checksums. It reuses the slots of page, so a scan with one page allocates nothing per row.
func (r *Catalog) ReadLayouts(after *OwnedPart, page []OwnedPart) (n int, err error) {
	from := []byte{txn.RowPart}
	if after != nil {
		from = append(objects.PartKey(after.Upload, after.Number), 0)
	}
	c := &codec.Coder{Decoding: true}
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		return txn.ScanRange(rows, from, []byte{txn.RowPart + 1}, func(k, v []byte) error {
			if n == len(page) {
				return txn.ErrStop
			}
			p := &page[n]
			if len(k) != 1+len(p.Upload)+2 {
				return codec.ErrMalformed
			}
			copy(p.Upload[:], k[1:])
			c.Buf = v
			p.CodeHead(c)
			DecodeLayoutInPlace(c, &p.Layout)
			n++
			return c.Err
		})
	})
	return n, err
}

// DecodeLayoutInPlace decodes what CodeLayout wrote, into the memory of l.Slots.
func DecodeLayoutInPlace(c *codec.Coder, l *layout.Layout) {
	c.Fixed(l.Attempt[:])
	txn.CodeScheme(c, &l.Scheme)
	c.Size(&l.Size)
	c.Uint32((*uint32)(&l.Group))
	l.Slots = append(l.Slots[:0], c.Take(c.Count(0, txn.MaxSlots))...)
	c.Uint32(&l.Durable)
}

// PendingParts lists up to limit parts of this node's copy that have work pending in a slot: their
// chunk there is not recorded as durable, or they are narrow and their first chunk is there. The
// group is the one in their records, which may have been split since. The list continues after a
// part (nil: from the start), and includes parts of discarded uploads.
//
// It reads the index. While that is incomplete, indexed is false and the caller must use AllParts:
// one scan serves all its slots.
func (r *Catalog) PendingParts(group layout.GroupID, slot uint8, after *OwnedPart, limit int) (parts []OwnedPart, indexed bool, err error) {
	prefix := objects.PendingPrefix(group, slot)
	from := prefix
	if after != nil {
		from = append(objects.PendingKey(group, slot, after.Upload, after.Number), 0)
	}
	err = r.db.AsTheyAre(func(rows pebble.Reader) (err error) {
		if indexed, err = objects.IndexComplete(rows); err != nil || !indexed {
			return err
		}
		return txn.ScanRange(rows, from, txn.Successor(prefix), func(k, _ []byte) error {
			if len(parts) >= limit {
				return txn.ErrStop
			}
			// A row that is malformed, or has no part, is the registry audit's to report.
			_, _, id, number, ok := objects.SplitPendingKey(k)
			if !ok {
				return nil
			}
			p := OwnedPart{Upload: id}
			found, err := txn.GetRow(rows, objects.PartKey(id, number), p.Part.Code)
			if found && err == nil {
				parts = append(parts, p)
			}
			return err
		})
	})
	return parts, indexed, err
}
