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

// createBucketWithPolicy is the command that creates a bucket and its policy atomically, so the bucket never
// exists without the policy, even after a crash. It leaves an existing bucket unchanged.
type createBucketWithPolicy struct {
	objects.CreateBucket
	Policy []byte
}

func (*createBucketWithPolicy) CommandKind() txn.Kind { return txn.KindCreateBucketWithPolicy }
func (x *createBucketWithPolicy) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Bucket.CodeBare(c)
	c.Bytes(&x.Policy, objects.MaxSettingSize)
	x.Bucket.CodeTail(c)
}

func (x *createBucketWithPolicy) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if len(x.Policy) == 0 {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if res, err := x.Create(m.Machine); err != nil || res.Err() != nil {
			return res, err
		}
		return txn.Result{}, m.Put(objects.SettingKey(x.Bucket.Name, objects.SettingPolicy), objects.CodeSetting(&x.Policy))
	})
}

// CreateBucketWithPolicy creates a bucket that has a policy from the start. Below cluster version 7 this takes two
// commands, and an error may leave the bucket without the policy.
func (r *Catalog) CreateBucketWithPolicy(ctx context.Context, b objects.Bucket, policy []byte) error {
	_, err := r.db.Propose(ctx, &createBucketWithPolicy{objects.CreateBucket{Request: layout.NewRequestID(), Bucket: b}, policy})
	if !errors.Is(err, txn.ErrNotYet) || !r.db.Replica.Knows(txn.Version2) {
		return err
	}
	if err := r.CreateBucket(ctx, b); err != nil {
		return err
	}
	return r.ChangeSetting(ctx, b.Name, objects.SettingPolicy, policy)
}

// deleteBucket is the command that deletes an empty bucket. It is in this package because it removes data that
// several subpackages own.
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

// DeleteBucket deletes an empty bucket, together with its settings and counters.
func (r *Catalog) DeleteBucket(ctx context.Context, name string) error {
	return r.db.Do(ctx, &deleteBucket{Request: layout.NewRequestID(), Name: name})
}
