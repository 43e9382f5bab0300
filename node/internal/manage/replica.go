package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// MakeReplica implements admin.ReplicaService.
func (o *Operator) MakeReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	err := o.Registry.MakeReplica(ctx, bucket)
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		return fmt.Errorf("%w: %q has objects, versions, uploads or a migration; a replica starts as an empty bucket, unless you add --reuse", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o *Operator) reuseAsReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	err := o.Registry.ReuseAsReplica(ctx, bucket)
	switch {
	case errors.Is(err, metadata.ErrReplicated):
		return fmt.Errorf("%w: %q has a replication rule; delete that first", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrBucketNotEmpty):
		err = metadata.ErrMigrating // its contents are no obstacle
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o *Operator) replicaStatus(ctx context.Context, bucket string) (admin.ReplicaStatus, error) {
	b, s, err := o.Registry.ReplicaState(ctx, bucket)
	return admin.ReplicaStatus{
		Bucket: bucket, Replica: b.Replica, Reports: s.Number > 0, LastHeard: s.Heard, Complete: s.Complete, Refusing: s.Refused,
	}, namingBucket(err, bucket)
}

// PromoteReplica implements admin.ReplicaService.
func (o *Operator) PromoteReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	err := o.Registry.PromoteReplica(ctx, bucket)
	if errors.Is(err, metadata.ErrNotReplica) {
		return fmt.Errorf("%w: %q is not a replica", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}
