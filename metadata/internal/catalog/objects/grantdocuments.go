package objects

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// GrantDocument is a bucket's policy or ACL, the two settings that can grant access to a user.
type GrantDocument struct {
	BucketDocument // with the bucket's Owner

	// Old is true if the document was stored below cluster version 12. Deleting a user did not always end its
	// grants then, so a user that the document names and that does not exist may have been deleted.
	Old bool
}

func (d *GrantDocument) oldKey() []byte {
	sum := sha256.Sum256(slices.Concat(SettingKey(d.Bucket, d.Setting), []byte{0}, d.Document))
	return txn.RowKey(txn.RowOldGrants, sum[:16])
}

func grantDocuments(rows pebble.Reader) (all []GrantDocument, err error) {
	for _, s := range []Setting{SettingACL, SettingPolicy} {
		documents := map[string][]byte{}
		if err := collectSetting(rows, s, documents); err != nil {
			return nil, err
		}
		for bucket, document := range documents {
			all = append(all, GrantDocument{BucketDocument: BucketDocument{Bucket: bucket, Setting: s, Document: document}})
		}
	}
	return all, nil
}

// MarkOldGrants records the policies and ACLs that exist when the cluster reaches version 12.
func (m *Machine) MarkOldGrants() error {
	all, err := grantDocuments(m.Batch)
	for i := range all {
		err = errors.Join(err, m.Set(all[i].oldKey(), nil))
	}
	return err
}

// GrantDocuments returns the policies and ACLs of all buckets, in no particular order. With onlyOld, it may leave out
// those that are not Old.
func (r *Catalog) GrantDocuments(ctx context.Context, onlyOld bool) ([]GrantDocument, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) ([]GrantDocument, error) {
		var meta txn.Meta
		_, errMeta := txn.GetRow(rows, txn.MetaKey(), meta.Code)
		if onlyOld && meta.Version() >= txn.Version12 {
			if none, err := txn.Empty(rows, []byte{txn.RowOldGrants}); none || err != nil {
				return nil, errors.Join(errMeta, err)
			}
		}
		all, err := grantDocuments(rows)
		for i := range all {
			var b Bucket
			marked, errMark := txn.GetRow(rows, all[i].oldKey(), nil)
			err = errors.Join(err, errMark, txn.Find(rows, txn.BucketKey(all[i].Bucket), b.Code, txn.ErrBucketNotFound))
			all[i].Owner, all[i].Old = b.Owner, marked || meta.Version() < txn.Version12
		}
		return all, errors.Join(errMeta, err)
	})
}
