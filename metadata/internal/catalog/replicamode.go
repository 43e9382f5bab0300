package catalog

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Errors about buckets in replica mode.
var (
	ErrReplicaBucket   = errors.New("the bucket is a replica, so only replication can write to it")
	ErrNotReplica      = errors.New("the bucket is not a replica")
	ErrOtherSource     = errors.New("the bucket is the replica of another source bucket")
	ErrReplicaDiverged = errors.New("the replica has a different version in this position")
	ErrReplicated      = errors.New("the bucket has a replication rule")
)

// unboundSource marks a replica that was promoted before its first write.
const unboundSource = ^FeedID(0)

// Promoted reports whether the bucket has been a replica, and is none now.
func (s BucketSync) Promoted() bool { return !s.Replica && s.Source != 0 }

// AcceptsReplication returns nil if a source may write to the bucket as its replica.
func (s BucketSync) AcceptsReplication(source FeedID) error {
	switch {
	case !s.Replica:
		return ErrNotReplica
	case source == 0 || s.Source != 0 && s.Source != source:
		return ErrOtherSource
	}
	return nil
}

// setReplica starts or ends the replica mode of a bucket.
type setReplica struct {
	Request layout.RequestID
	Bucket  string
	Replica bool
	Reuse   bool // the bucket need not be empty
}

func (*setReplica) kind() commandKind { return kindSetReplica }
func (x *setReplica) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.Bool(&x.Replica)
	codeEnd(c, &x.Reuse, codeFlag8)
}

func (x *setReplica) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, r, err := m.availableBucket(x.Bucket)
		switch {
		case refused(r, err):
			return r, err
		case x.Replica:
			return b.becomeReplica(x)
		}
		return b.promote()
	})
}

// becomeReplica gives a bucket that has contents a checkpoint that no source knows, so that an operator
// must accept the source before it changes them.
func (b *bucketState) becomeReplica(x *setReplica) (Result, error) {
	if b.Replica {
		return Result{}, nil
	}
	none, err := b.m.bucketIsEmpty(b.Name)
	var s ReplicaState
	switch {
	case err != nil || b.Migrating || !none && !x.Reuse:
		return refuse(ErrBucketNotEmpty), err
	case !none && b.Replicated: // the rule leads to the bucket that is about to be the source
		return refuse(ErrReplicated), nil
	case !none:
		s.Link = x.Request
	}
	b.Replica, b.Source = true, 0
	return Result{}, errors.Join(b.saveBucket(), b.saveReplicaState(s))
}

// promote ends the replica mode. The times of the versions come from another cluster's clocks, and
// some changes were never seen here, so no earlier state can be restored exactly.
func (b *bucketState) promote() (Result, error) {
	if b.Promoted() {
		return Result{}, nil
	}
	if !b.Replica {
		return refuse(ErrNotReplica), nil
	}
	if b.Replica = false; b.Source == 0 {
		b.Source = unboundSource
	}
	if b.Versioning != Unversioned {
		b.followClock()
		b.Stamp = later(b.m.now, time.Unix(0, 0).UTC())
		b.Base, b.Horizon = b.Seq, b.Stamp
	}
	return Result{}, b.saveBucket()
}

// MakeReplica turns an empty bucket into a replica. It succeeds if the bucket is one already.
func (r *Catalog) MakeReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &setReplica{Bucket: bucket, Replica: true})
}

// ReuseAsReplica is MakeReplica for a bucket that may have contents. It returns ErrReplicated if
// such a bucket has a replication rule.
func (r *Catalog) ReuseAsReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &setReplica{Bucket: bucket, Replica: true, Reuse: true})
}

// PromoteReplica turns a replica into an ordinary bucket. It succeeds if that has been done before.
func (r *Catalog) PromoteReplica(ctx context.Context, bucket string) error {
	return r.setReplica(ctx, &setReplica{Bucket: bucket})
}

func (r *Catalog) setReplica(ctx context.Context, x *setReplica) error {
	x.Request = layout.NewRequestID()
	err := r.do(ctx, x)
	if err == nil {
		_ = r.replica.Sync(ctx) // for this node's cache, as in ConfigureBucket
	}
	return err
}
