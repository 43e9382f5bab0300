package qingstor

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Registry is what the dialect needs of the registry itself. It only reads there: writes
// and object lookups go through the object service.
type Registry interface {
	BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error)
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	Usage(ctx context.Context, bucket string) (metadata.Usage, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	SettingSize(bucket string, s metadata.Setting) int
	Domains(ctx context.Context, bucket string) ([]metadata.Domain, error)

	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error)

	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
}
