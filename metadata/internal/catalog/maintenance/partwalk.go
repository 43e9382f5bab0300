package maintenance

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReadLayouts fills page with part records from this node's copy of the registry, and returns how many it read. It
// continues after prev, or starts at the beginning if prev is nil. It decodes each record only up to its layout,
// which says where the chunks are, and skips the encryption salt and checksum. It reuses the Layout.Slots slices
// in page, so a scan that reuses one page allocates nothing per record.
func (r *Catalog) ReadLayouts(prev *OwnedPart, page []OwnedPart) (n int, err error) {
	from := []byte{txn.RowPart}
	if prev != nil {
		from = append(objects.PartKey(prev.Upload, prev.Number), 0)
	}
	c := &codec.Coder{Decoding: true}
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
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

// DecodeLayoutInPlace decodes a layout that objects.CodeLayout encoded. It reuses the memory of l.Slots.
func DecodeLayoutInPlace(c *codec.Coder, l *layout.Layout) {
	c.Fixed(l.Attempt[:])
	txn.CodeScheme(c, &l.Scheme)
	c.Size(&l.Size)
	c.Uint32((*uint32)(&l.Group))
	l.Slots = append(l.Slots[:0], c.Take(c.Count(0, txn.MaxSlots))...)
	c.Uint32(&l.Durable)
}

// PendingParts returns up to limit parts that need work from the drive that holds the given slot of a placement
// group. A part needs work in two cases:
//
//   - Its chunk in that slot is not recorded as durable, and must be rebuilt.
//   - It was written with fewer chunks than the group's full scheme, and must be re-encoded. Such a part is listed
//     under the slot of its first chunk.
//
// The argument `group` must be the group ID that is stored in the part records. Splitting a group does not change
// that ID. The list continues after prev, or starts at the beginning if prev is nil. It includes parts of deleted
// uploads.
//
// PendingParts reads this node's copy of the registry, whose secondary index lists these parts. While the index is
// incomplete, the result `indexed` is false, and the caller must scan all parts with AllParts instead.
// PendingParts does not do that scan itself, because the caller can use one scan for all of its slots.
func (r *Catalog) PendingParts(group layout.GroupID, slot uint8, prev *OwnedPart, limit int) (parts []OwnedPart, indexed bool, err error) {
	prefix := objects.PendingPrefix(group, slot)
	from := prefix
	if prev != nil {
		from = append(objects.PendingKey(group, slot, prev.Upload, prev.Number), 0)
	}
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		if indexed, err = objects.IndexComplete(rows); err != nil || !indexed {
			return err
		}
		return txn.ScanRange(rows, from, txn.Successor(prefix), func(k, _ []byte) error {
			if len(parts) >= limit {
				return txn.ErrStop
			}
			// Skip index entries that are malformed or have no part. The registry's periodic consistency check
			// reports them.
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
