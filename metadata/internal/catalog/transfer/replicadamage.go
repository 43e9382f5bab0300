package transfer

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A replica is a read-only bucket that replication fills from a source bucket in another cluster. If the data of a
// version in a replica is lost, the version is marked as damaged, and the source sends the data again. A version
// references its parts by an upload ID, and copies of the version share that ID.

// MarkDamaged is the command that marks a version in a replica as damaged, provided that the version's upload ID
// still equals the field Upload. Repairing a version gives it a new upload ID, so a delayed duplicate of the
// command cannot mark the repaired version.
type MarkDamaged struct {
	Bucket, Key string
	Version     objects.VersionID
	Upload      layout.UploadID
}

func (*MarkDamaged) CommandKind() txn.Kind { return txn.KindMarkDamaged }
func (x *MarkDamaged) Code(c *codec.Coder) {
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Key, txn.MaxKeySize)
	x.Version.Code(c)
	c.Fixed(x.Upload[:])
}

func (x *MarkDamaged) Apply(m *objects.Machine) (txn.Result, error) {
	if m.Meta.Version() < txn.Version8 {
		return txn.Refuse(txn.ErrNotYet), nil
	}
	b, r, err := m.OpenBucket(x.Bucket)
	if access.Refused(r, err) || !b.Replica {
		return txn.Result{}, err
	}
	v, err := objects.FindVersion(m.Batch, x.Bucket, x.Key, x.Version)
	if v == nil || v.DeleteMarker || v.ID != x.Upload || v.Damaged {
		return txn.Result{}, err
	}
	s, err := replicaState(b)
	s.Damaged++
	v.Damaged = true
	return txn.Result{}, errors.Join(err, m.PutVersion(v), saveReplicaState(b, s))
}

// repairs reports whether `old` is damaged and x carries a new copy of the data of that same version.
func (x *WriteReplica) repairs(old *objects.VersionRow) bool {
	o := &x.Version
	return old != nil && old.Damaged && x.Content != nil && o.Seq == old.Seq && o.ETag == old.ETag && o.Modified.Equal(old.Modified)
}

// MarkDamaged is called when a part of an upload is lost. It marks every version in a replica bucket whose data is
// stored in that upload. It does nothing for other buckets, or below cluster version 8.
func (r *Catalog) MarkDamaged(ctx context.Context, id layout.UploadID) error {
	if !r.db.Replica.Knows(txn.Version8) {
		return nil
	}
	var marks []*MarkDamaged
	err := r.db.ReadLocal(func(rows pebble.Reader) error {
		return objects.EachReference(rows, id, func(row, _ []byte) error {
			v := objects.VersionRow{Current: row[0] == txn.RowObject}
			if !v.Current && row[0] != txn.RowVersion {
				return nil
			}
			if found, err := txn.GetRow(rows, row, v.Code); err != nil || !found || v.Damaged {
				return err
			}
			var b objects.Bucket
			_, err := txn.GetRow(rows, txn.BucketKey(v.Bucket), b.Code)
			if b.Replica {
				marks = append(marks, &MarkDamaged{v.Bucket, v.Key, v.Version(), id})
			}
			return err
		})
	})
	for i := 0; i < len(marks) && err == nil; i++ {
		err = r.db.Do(ctx, marks[i])
	}
	return err
}

// MarkVersionDamaged marks one version of a replica, unless its data was replaced since o was read. Other versions
// with the same data stay as they are.
func (r *Catalog) MarkVersionDamaged(ctx context.Context, o *objects.Object) error {
	return r.db.Do(ctx, &MarkDamaged{o.Bucket, o.Key, o.Version(), o.ID})
}
