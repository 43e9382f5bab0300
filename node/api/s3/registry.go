package s3

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/replica"
)

// Registry is what the dialect needs of the registry itself. It only reads there: writes
// and object lookups go through the object service.
type Registry interface {
	replica.Registry // only for replica.Receiver

	BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	SettingSize(bucket string, s metadata.Setting) int
	TableMemory(metadata.Tables) int64

	Upload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	UploadOpen(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error)

	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
}
