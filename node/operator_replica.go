package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// MakeReplica implements admin.ReplicaService.
func (o operator) MakeReplica(ctx context.Context, bucket string) error {
	if err := checkBucketName(bucket); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	err := o.registry.MakeReplica(ctx, bucket)
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		return fmt.Errorf("%w: %q has objects, versions, uploads or a migration; a replica starts as an empty bucket, unless you add --reuse", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o operator) reuseAsReplica(ctx context.Context, bucket string) error {
	if err := checkBucketName(bucket); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	err := o.registry.ReuseAsReplica(ctx, bucket)
	switch {
	case errors.Is(err, metadata.ErrReplicated):
		return fmt.Errorf("%w: %q has a replication rule; delete that first", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrBucketNotEmpty):
		err = metadata.ErrMigrating // its contents are no obstacle
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o operator) replicaStatus(ctx context.Context, bucket string) (admin.ReplicaStatus, error) {
	b, s, err := o.registry.ReplicaState(ctx, bucket)
	return admin.ReplicaStatus{
		Bucket: bucket, Replica: b.Replica, Reports: s.Number > 0, LastHeard: s.Heard, Complete: s.Complete, Refusing: s.Refused,
	}, namingBucket(err, bucket)
}

// PromoteReplica implements admin.ReplicaService.
func (o operator) PromoteReplica(ctx context.Context, bucket string) error {
	if err := checkBucketName(bucket); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	err := o.registry.PromoteReplica(ctx, bucket)
	if errors.Is(err, metadata.ErrNotReplica) {
		return fmt.Errorf("%w: %q is not a replica", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}
