package catalog

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

type deleteBucket struct {
	Request layout.RequestID
	Name    string
}

func (*deleteBucket) CommandKind() txn.Kind { return txn.KindDeleteBucket }
func (x *deleteBucket) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Name, txn.MaxNameSize)
}

func (x *deleteBucket) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		b, r, err := m.AvailableBucket(x.Name)
		if access.Refused(r, err) {
			return r, err
		}
		if none, err := m.BucketIsEmpty(x.Name); err != nil || !none {
			return txn.Refuse(txn.ErrBucketNotEmpty), err
		}
		return txn.Result{}, errors.Join(b.AbortHiddenUploads(), feeds.OrphanFeed(b), m.ForgetSettings(x.Name), transfer.ForgetHistories(m.Machine, x.Name), transfer.ForgetComparisons(m.Machine, x.Name),
			m.ForgetTraces(x.Name), m.Delete(transfer.ReplicaStateKey(x.Name)),
			m.Delete(transfer.RestoreKey(x.Name)), m.Delete(objects.MigrationKey(x.Name)), m.Delete(objects.UsageKey(x.Name)), m.Delete(txn.BucketKey(x.Name)))
	})
}

// DeleteBucket ends a bucket that is empty.
func (r *Catalog) DeleteBucket(ctx context.Context, name string) error {
	return r.db.Do(ctx, &deleteBucket{Request: layout.NewRequestID(), Name: name})
}
