package capability

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// IndexedQueue is a repair.Queue that may have an index.
type IndexedQueue interface {
	IndexStatus() (metadata.IndexStatus, error)
}

// CountedQueue is a repair.Queue that knows its length.
type CountedQueue interface {
	GarbageCount() (int64, error)
}

// ReplicaGuard is a replica.Registry that knows the state of a replica. With any other, the Receiver does not
// take reports, and the registry refuses writes once it has had one.
type ReplicaGuard interface {
	Knows(metadata.Version) bool
	ReplicaState(ctx context.Context, bucket string) (metadata.Bucket, metadata.ReplicaState, error)
	ReportToReplica(ctx context.Context, r metadata.ReplicaReport) error
	MarkVersionDamaged(ctx context.Context, o *metadata.Object) error
}

// BucketDefaults is what a replica.Sender needs to report its bucket's default retention and encryption.
type BucketDefaults interface {
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
}

// NameChecker is a provision.Registry that returns admin.ErrRefused if a new bucket cannot have its name.
type NameChecker interface {
	CheckBucketName(context.Context, metadata.Bucket) error
}
