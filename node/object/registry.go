package object

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// Registry is the part of the registry, the cluster's metadata store, that every Service needs. *metadata.Raft
// implements it.
type Registry interface {
	CreateBucket(ctx context.Context, b metadata.Bucket) error
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	DomainBucket(ctx context.Context, name string) (bucket string, err error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	Encrypts(ctx context.Context, bucket string) (bool, error)
	Require(v metadata.Version) error

	CreateUpload(ctx context.Context, u metadata.Upload) error
	OpenUploads(ctx context.Context, bucket string, most int) (int, error)
	UploadOpen(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	CommitPart(ctx context.Context, ref metadata.UploadRef, p metadata.Part) error

	PutObject(ctx context.Context, p metadata.PutObject) (metadata.Object, error)
	AppendObject(ctx context.Context, a metadata.AppendObject) (metadata.Object, error)
	CopyObject(ctx context.Context, c metadata.CopyObject) (metadata.Object, error)
	Object(ctx context.Context, bucket, key string) (metadata.Object, error)
	ExpireObject(ctx context.Context, o metadata.Object) error
	ObjectParts(ctx context.Context, bucket, key string) (metadata.Object, []metadata.Part, error)
}

// Editor holds the additional registry methods that a Service needs to serve the S3 and QingStor APIs.
// Config.Registry must implement it.
type Editor interface {
	BucketRights(ctx context.Context, name string) (metadata.BucketRights, error)
	DeleteBucket(ctx context.Context, name string) error
	ChangeSetting(ctx context.Context, bucket string, s metadata.Setting, document []byte) error
	BindDomain(ctx context.Context, d metadata.Domain) error
	UnbindDomain(ctx context.Context, bucket, name string) error
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	CompleteUpload(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error)
	AbortUpload(ctx context.Context, ref metadata.UploadRef) error
	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
	DeleteObject(ctx context.Context, bucket, key string) error
}

// Versions holds the registry methods for versioning and object lock. If Config.Registry does not implement it, no
// bucket can be versioned.
type Versions interface {
	ConfigureBucket(ctx context.Context, c metadata.BucketChange) error
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	VersionParts(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, []metadata.Part, error)
	VersionRun(ctx context.Context, bucket, key string, id metadata.VersionID, choose func(*metadata.Object) metadata.PartSelection) (metadata.Object, metadata.PartRun, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	DeleteCurrent(ctx context.Context, bucket, key string, seen *metadata.Object) (metadata.Deleted, error)
	DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error)
	ChangeVersion(ctx context.Context, c metadata.VersionChange) error
}

var _ Versions = (*metadata.Raft)(nil)

// registryLacks returns the error for a write that needs the optional interface with the given name, which
// Config.Registry does not implement.
func (s *Service) registryLacks(name string) error {
	return fmt.Errorf("%w: the registry %T does not implement object.%s", errors.ErrUnsupported, s.cfg.Registry, name)
}

func (s *Service) editor() Editor { return s.cfg.Registry.(Editor) }

func (s *Service) versions() Versions { return versionsOf(s.cfg.Registry) }

func versionsOf(r Registry) Versions {
	if v, ok := r.(Versions); ok {
		return v
	}
	return unversioned{r}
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
	return s.versions()
}
