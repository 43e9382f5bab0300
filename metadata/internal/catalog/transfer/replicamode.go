package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// SetReplica is the command that turns a bucket into a replica, or back into an ordinary bucket. A replica is a
// read-only copy of a source bucket in another cluster.
type SetReplica struct {
	Request layout.RequestID
	Bucket  string
	Replica bool
	Reuse   bool // allows a bucket that is not empty to become a replica
}

func (*SetReplica) CommandKind() txn.Kind { return txn.KindSetReplica }
func (x *SetReplica) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.Bool(&x.Replica)
	txn.CodeEnd(c, &x.Reuse, txn.CodeFlag8)
}

func (x *SetReplica) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, r, err := m.AvailableBucket(x.Bucket)
		switch {
		case access.Refused(r, err):
			return r, err
		case x.Replica:
			return becomeReplica(b, x)
		}
		return promote(b)
	})
}

// becomeReplica turns a bucket into a replica.
//
// A replica stores a Checkpoint, which marks a point in its source's history. Once it has one, it accepts writes
// only from a source whose history includes that checkpoint. If the bucket is not empty, becomeReplica gives it a
// random checkpoint that no source has. No source can then overwrite the bucket's contents until an operator tells
// the replica to accept that source.
func becomeReplica(b *objects.BucketState, x *SetReplica) (txn.Result, error) {
	if b.Replica {
		return txn.Result{}, nil
	}
	none, err := b.M.BucketIsEmpty(b.Name)
	var s ReplicaState
	switch {
	case err != nil || b.Migrating || !none && !x.Reuse:
		return txn.Refuse(txn.ErrBucketNotEmpty), err
	// The bucket is itself replicated to another bucket. That other bucket is probably meant to become this one's
	// source, and the two would then replicate to each other.
	case !none && b.Replicated:
		return txn.Refuse(txn.ErrReplicated), nil
	case !none:
		s.Link = x.Request
	}
	b.Replica, b.Source = true, 0
	return txn.Result{}, errors.Join(b.SaveBucket(), saveReplicaState(b, s))
}

// promote turns a replica into an ordinary, writable bucket.
//
// A point-in-time restore cannot rely on the replica's existing versions. Their modification times come from
// another cluster's clocks, and versions that existed only briefly at the source may never have been replicated.
// promote therefore sets Base, the highest change number whose version has an unreliable modification time, to the
// bucket's latest change number. It also sets Horizon, the earliest time to which the bucket can be restored
// exactly, to the present.
func promote(b *objects.BucketState) (txn.Result, error) {
	if b.Promoted() {
		return txn.Result{}, nil
	}
	if !b.Replica {
		return txn.Refuse(txn.ErrNotReplica), nil
	}
	if b.Replica = false; b.Source == 0 {
		b.Source = objects.UnboundSource
	}
	if b.Versioning != objects.Unversioned {
		b.FollowClock()
		b.Stamp = txn.Later(b.M.Now, time.Unix(0, 0).UTC())
		b.Base, b.Horizon = b.Seq, b.Stamp
	}
	return txn.Result{}, b.SaveBucket()
}

// MakeReplica turns an empty bucket into a replica. It succeeds if the bucket is already a replica.
func (r *Catalog) MakeReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &SetReplica{Bucket: bucket, Replica: true})
}

// ReuseAsReplica is like MakeReplica, but the bucket need not be empty. It returns ErrReplicated if the bucket is
// not empty and is itself replicated to another bucket.
func (r *Catalog) ReuseAsReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &SetReplica{Bucket: bucket, Replica: true, Reuse: true})
}

// PromoteReplica turns a replica into an ordinary bucket. It succeeds if the bucket has already been promoted.
func (r *Catalog) PromoteReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &SetReplica{Bucket: bucket})
}

func (r *Catalog) setReplica(ctx context.Context, x *SetReplica) error {
	x.Request = layout.NewRequestID()
	err := r.db.Do(ctx, x)
	if err == nil {
		// best effort: update this node's copy of the registry, so that the client's next request sees whether the
		// bucket is a replica
		_ = r.db.Replica.Sync(ctx)
	}
	return err
}
