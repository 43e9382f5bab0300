package maintenance

import (
	"cmp"
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// EachOwner finds the objects that the given uploads belong to. Every object stores its data as the parts of one
// upload, and copies of an object share that upload. EachOwner calls visit for every object version that uses one
// of the uploads, in no particular order. It also calls visit for each of the uploads that is still in progress.
// In that call, the argument `open` is true, and only Bucket, Key and ID are set in o.
//
// EachOwner normally uses the registry's secondary index, which maps uploads to versions. While that index is
// incomplete, it scans all versions.
func (r *Catalog) EachOwner(ctx context.Context, uploads map[layout.UploadID]bool, visit func(o objects.Object, open bool)) error {
	return r.db.Read(ctx, func(rows pebble.Reader) error {
		indexed, err := objects.IndexComplete(rows)
		if err != nil || len(uploads) == 0 {
			return err
		}
		for id := range uploads {
			var u objects.UploadRow
			open, err := txn.GetRow(rows, objects.UploadKey(id), u.Code)
			switch {
			case err != nil:
			case open:
				if u.Hidden() {
					u.Bucket, u.Key = u.Destination()
				}
				visit(objects.Object{Bucket: u.Bucket, Key: u.Key, ID: id}, true)
			case indexed:
				err = eachIndexedVersion(rows, id, func(o objects.Object) { visit(o, false) })
			}
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
		}
		if indexed {
			return nil
		}
		return EachStoredVersion(rows, func(o *objects.Object) {
			if uploads[o.ID] {
				visit(*o, false)
			}
		})
	})
}

func eachIndexedVersion(rows pebble.Reader, id layout.UploadID, visit func(objects.Object)) error {
	return objects.EachReference(rows, id, func(row, _ []byte) error {
		if row[0] == txn.RowGarbage {
			return nil
		}
		v := objects.VersionRow{Current: row[0] == txn.RowObject}
		found, err := txn.GetRow(rows, row, v.Code)
		if found && err == nil {
			visit(v.Object)
		}
		return err
	})
}
