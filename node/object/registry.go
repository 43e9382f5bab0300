package object

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/capability"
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
	VersionPartList(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, metadata.PartList, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	DeleteCurrent(ctx context.Context, bucket, key string, seen *metadata.Object) (metadata.Deleted, error)
	DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error)
	ChangeVersion(ctx context.Context, c metadata.VersionChange) error
}

var _ Versions = (*metadata.Raft)(nil)

// optionalMethods holds Config.Registry as each of the other interfaces that a Service uses. A field is nil if the
// registry does not implement it, except that versions then holds an emulation.
//
// Add a new interface to capability.Objects too, so that the compiler checks that a node's registry implements it.
type optionalMethods struct {
	editor     Editor
	versions   Versions
	committer  ContentCommitter
	quotas     QuotaChecker
	extender   capability.Extender
	hidden     capability.HiddenUploads
	encryption capability.EncryptionDefaults
	uploads    capability.UploadEncrypter
	counter    capability.UploadCounter
	hosts      capability.Hosts
	stubs      capability.Stubs
	partRows   capability.PartRows
	restorer   capability.PartRestorer
	putter     capability.PartsPutter
	mentions   capability.Mentions
}

func optionalMethodsOf(r Registry) (m optionalMethods) {
	m.editor, _ = r.(Editor)
	m.versions, _ = r.(Versions)
	m.committer, _ = r.(ContentCommitter)
	m.quotas, _ = r.(QuotaChecker)
	m.extender, _ = r.(capability.Extender)
	m.hidden, _ = r.(capability.HiddenUploads)
	m.encryption, _ = r.(capability.EncryptionDefaults)
	m.uploads, _ = r.(capability.UploadEncrypter)
	m.counter, _ = r.(capability.UploadCounter)
	m.hosts, _ = r.(capability.Hosts)
	m.stubs, _ = r.(capability.Stubs)
	m.partRows, _ = r.(capability.PartRows)
	m.restorer, _ = r.(capability.PartRestorer)
	m.putter, _ = r.(capability.PartsPutter)
	m.mentions, _ = r.(capability.Mentions)
	if m.versions == nil {
		m.versions = unversioned{r, m.editor}
	}
	return m
}

// registryLacks returns the error for an operation that needs optional methods which Config.Registry does not have.
func (s *Service) registryLacks(methods string) error {
	return fmt.Errorf("%w: the registry %T does not implement %s", errors.ErrUnsupported, s.cfg.Registry, methods)
}

func (s *Service) editor() Editor { return s.optional.editor }

func (s *Service) versions() Versions { return s.optional.versions }

// hasVersions reports whether the cluster version is high enough for the registry commands that operate on object
// versions.
func (s *Service) hasVersions() bool { return s.cfg.Registry.Require(metadata.Version7) == nil }

// versionWriter returns the Versions to use for DeleteVersions and ChangeVersion. While the cluster version is too
// low for versioning, it returns an emulation that uses older registry commands.
func (s *Service) versionWriter() Versions {
	if !s.hasVersions() {
		return unversioned{s.cfg.Registry, s.editor()}
	}
	return s.versions()
}
