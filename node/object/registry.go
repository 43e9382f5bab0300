package object

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Registry is the part of the registry, the cluster's metadata store, that a Service needs. *metadata.Raft
// implements it, and documents the methods.
type Registry interface {
	Versions
	Require(v metadata.Version) error

	CreateBucket(ctx context.Context, b metadata.Bucket) error
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error)
	LocalBucketPermissions(name string) (*metadata.BucketPermissions, error)
	DeleteBucket(ctx context.Context, name string) error
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	ChangeSetting(ctx context.Context, bucket string, s metadata.Setting, document []byte) error
	Encrypts(ctx context.Context, bucket string) (bool, error)
	DefaultEncryption(ctx context.Context, bucket string) (sse.Mode, error)
	CheckQuota(ctx context.Context, w metadata.PlannedWrite) error
	Mentions(ctx context.Context, word string) (*metadata.Mentions, error)

	RecentDomain(ctx context.Context, name string) (metadata.Domain, error)
	BindDomain(ctx context.Context, d metadata.Domain) error
	UnbindDomain(ctx context.Context, bucket, name string) error

	CreateUpload(ctx context.Context, u metadata.Upload) error
	CreateUploadWithin(ctx context.Context, u metadata.Upload, limit int) error
	CreateHiddenUpload(ctx context.Context, u metadata.Upload) error
	FindHiddenUpload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	Upload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	UploadOpen(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	OpenUploads(ctx context.Context, bucket string, most int) (int, error)
	RecentUploads(ctx context.Context, bucket string, exactFrom int64) (int64, error)
	EncryptUpload(ctx context.Context, ref metadata.UploadRef, dataKey []byte) (metadata.Upload, error)
	CompleteUpload(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error)
	AbortUpload(ctx context.Context, ref metadata.UploadRef) error

	Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error)
	PartRows(upload layout.UploadID, after, limit int) ([]metadata.Part, error)
	NextPart(ctx context.Context, o metadata.Object) (layout.PartNumber, error)
	CommitPart(ctx context.Context, ref metadata.UploadRef, p metadata.Part) error
	ReplacePart(ctx context.Context, ref metadata.UploadRef, old layout.AttemptID, p metadata.Part) error
	RestorePart(context.Context, metadata.RestoredPart) error
	CommitContent(ctx context.Context, c metadata.Content, adopt func() error) error

	PutObject(ctx context.Context, p metadata.PutObject) (metadata.Object, error)
	PutParts(ctx context.Context, p metadata.PutParts) (metadata.Object, error)
	AppendObject(ctx context.Context, a metadata.AppendObject) (metadata.Object, error)
	CopyObject(ctx context.Context, c metadata.CopyObject) (metadata.Object, error)
	DescribeStub(ctx context.Context, stub metadata.Object, d metadata.Description) (metadata.Object, error)
	Object(ctx context.Context, bucket, key string) (metadata.Object, error)
	ObjectParts(ctx context.Context, bucket, key string) (metadata.Object, []metadata.Part, error)
	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
	ExpireObject(ctx context.Context, o metadata.Object) error
	DeleteObject(ctx context.Context, bucket, key string) error
}

// Versions holds the registry methods for versioning and object lock.
type Versions interface {
	ConfigureBucket(ctx context.Context, c metadata.BucketChange) error
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	VersionParts(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, []metadata.Part, error)
	VersionPartList(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, metadata.PartList, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	DeleteCurrent(ctx context.Context, bucket, key string, seen *metadata.Object) (metadata.Deleted, error)
	DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error)
	ChangeVersion(ctx context.Context, c metadata.VersionChange) error
}

// hasVersions reports whether the cluster version is high enough for the registry commands that operate on object
// versions.
func (s *Service) hasVersions() bool { return s.cfg.Registry.Require(metadata.Version7) == nil }

// versionWriter returns the Versions to use for DeleteVersions and ChangeVersion. While the cluster version is too
// low for versioning, it returns an emulation that uses older registry commands.
func (s *Service) versionWriter() Versions {
	if !s.hasVersions() {
		return unversioned{s.cfg.Registry}
	}
	return s.cfg.Registry
}
