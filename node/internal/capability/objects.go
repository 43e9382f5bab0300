package capability

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Objects is everything in this package that an object.Service looks for.
type Objects interface {
	Extender
	HiddenUploads
	EncryptionDefaults
	UploadEncrypter
	UploadCounter
	Hosts
	Stubs
	PartRows
	PartRestorer
	PartsPutter
	Mentions
}

// Users of the Go API, and the lifecycle worker of a node, pass the registry without a wrapper.
var _ Objects = (*metadata.Raft)(nil)

// Extender is the part of the registry that object.Service.Extend needs. An object is extended "in place" by adding one
// more part to it. NextPart returns the number for that part. If o cannot be extended in place, NextPart returns
// metadata.ErrNotAppendable, and Extend rewrites the whole object instead.
type Extender interface {
	NextPart(ctx context.Context, o metadata.Object) (layout.PartNumber, error)
}

// HiddenUploads is the part of the registry that an object.Service needs for content with several parts.
type HiddenUploads interface {
	CreateHiddenUpload(ctx context.Context, u metadata.Upload) error
	FindHiddenUpload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	IdleHiddenUploads(ctx context.Context, before time.Time) ([]metadata.UploadRef, error)
}

// EncryptionDefaults is the part of the registry that knows which type of default encryption a bucket has.
type EncryptionDefaults interface {
	DefaultEncryption(ctx context.Context, bucket string) (sse.Mode, error)
}

// UploadEncrypter holds the registry methods for encrypting an upload after its creation.
type UploadEncrypter interface {
	EncryptUpload(ctx context.Context, ref metadata.UploadRef, dataKey []byte) (metadata.Upload, error)
	ReplacePart(ctx context.Context, ref metadata.UploadRef, old layout.AttemptID, p metadata.Part) error
	Upload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error)
}

// UploadCounter returns the number of open uploads in a bucket without listing them. A result below exactFrom may be out
// of date by metadata.RightsAge.
type UploadCounter interface {
	RecentUploads(ctx context.Context, bucket string, exactFrom int64) (int64, error)
}

// Hosts looks up the claims on a host name. Both methods read this node's copy of the registry. If that
// copy may be older than metadata.RightsAge, RecentDomain first waits for it to be brought up to date.
// LocalBucketRights never waits.
type Hosts interface {
	RecentDomain(ctx context.Context, name string) (metadata.Domain, error)
	LocalBucketRights(name string) (*metadata.BucketRights, error)
}

// Stubs is the registry method that stores the result of object.Source.Describe.
type Stubs interface {
	DescribeStub(ctx context.Context, stub metadata.Object, d metadata.Description) (metadata.Object, error)
}

// PartRows reads part records from this node's copy of the registry, without a linearizable read. That is normally
// recent enough. Old chunks are deleted only a grace period after their part record has changed, or once every
// node has applied the change. When a read finds them missing, the change has therefore usually reached the local copy.
type PartRows interface {
	PartRows(upload layout.UploadID, after, limit int) ([]metadata.Part, error)
}

// PartRestorer records a part that was stored again from a backup.
type PartRestorer interface {
	RestorePart(context.Context, metadata.RestoredPart) error
}

// PartsPutter holds the registry methods for a PUT that is stored as several parts.
type PartsPutter interface {
	CreateHiddenUpload(ctx context.Context, u metadata.Upload) error
	PutParts(ctx context.Context, p metadata.PutParts) (metadata.Object, error)
}

// Mentions finds the identity policies and key scopes whose text contains a word.
type Mentions interface {
	Mentions(ctx context.Context, word string) (*metadata.Mentions, error)
}
