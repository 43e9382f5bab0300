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
		return fmt.Errorf("%w: %q has objects, versions, uploads or a migration; a replica must start as an empty bucket", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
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
