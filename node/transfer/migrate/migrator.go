// Package migrate copies a bucket from another S3 store. The leader first indexes the source: each
// version becomes a stub in the registry. It then copies and verifies the bytes of each stub, while
// every node serves reads of stubs from the source. All progress is in the registry, so a new leader
// continues where the previous one stopped.
//
// No single listing is trusted to be complete: the bucket is compared with a second one before it
// opens, and with a third before the migration finishes. Once it is open, only an operator's command
// removes or replaces a version.
package migrate

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// Registry is the part of the registry that migrations use.
type Registry interface {
	Migration(ctx context.Context, bucket string) (metadata.Migration, error)
	Migrations() ([]metadata.Migration, error)
	PauseMigration(ctx context.Context, j metadata.Migration, paused bool) (metadata.Migration, error)
	ReportMigration(ctx context.Context, j metadata.Migration, problem string) (metadata.Migration, error)
	CancelMigration(ctx context.Context, j metadata.Migration) error
	IndexStubs(ctx context.Context, j metadata.Migration, page []metadata.SourceVersion, next metadata.ListPosition, done bool) (metadata.Migration, error)
	Stubs(ctx context.Context, bucket string, q metadata.StubQuery) ([]metadata.Stub, error)
	FillStub(ctx context.Context, stub metadata.Object, f metadata.Fill) error
	FailStub(ctx context.Context, stub metadata.Object, f metadata.StubFailure) error
	DropStub(ctx context.Context, stub metadata.Object) error
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	Knows(v metadata.Version) bool
	ClassifyVersions(ctx context.Context, j metadata.Migration, versions []metadata.SourceVersion) ([]metadata.Verdict, error)
	Imports(ctx context.Context, j metadata.Migration, at metadata.ImportCursor, limit int) ([]metadata.SourceVersion, metadata.ImportCursor, error)
	ImportVersion(ctx context.Context, j metadata.Migration, s metadata.SourceVersion, verdict metadata.Verdict, above metadata.VersionID) error
	RemoveImport(ctx context.Context, j metadata.Migration, s metadata.SourceVersion) error
	FinishMigration(ctx context.Context, j metadata.Migration) (metadata.Migration, error)
	ConcludeMigration(ctx context.Context, j metadata.Migration, c metadata.Conclusion, differences int64) (metadata.Migration, error)
	RefillVersion(ctx context.Context, o metadata.Object, content metadata.Content) error
}

// recordsComparisons reports whether the registry can record a comparison and catch up.
func (m *Migrator) recordsComparisons() bool {
	return m.Registry.Knows(metadata.Version8)
}

// Store keeps the copied bytes. It is an *object.Service.
type Store interface {
	PutContent(ctx context.Context, d object.ContentDraft, p object.Payload, adopt func(metadata.Content) error) error
	BeginContent(ctx context.Context, d object.ContentDraft) (metadata.Upload, error)
	PutContentPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p object.Payload) (metadata.Part, error)
	Abort(ctx context.Context, ref metadata.UploadRef) error
	StageContent(ctx context.Context, d object.ContentDraft, p object.Payload) (object.Staged, error)
	CommitStaged(ctx context.Context, d object.ContentDraft, p object.Staged, adopt func(metadata.Content) error) error
	StagePart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p object.Payload) (object.Staged, error)
	CommitStagedPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p object.Staged) (metadata.Part, error)
	MigratedSSE(ctx context.Context, bucket string, source sse.Mode) (sse.Mode, error)
	ResolveKMSKey(ctx context.Context, m sse.Mode) (sse.Mode, error)
}

// Config says what a Migrator works with. Everything but Memory, Carriers, Warn and Local is required.
type Config struct {
	Registry Registry
	Store    Store
	// Source returns the bucket of a target, as the source of the given bucket.
	Source func(ctx context.Context, target, bucket string) (source.Bucket, error)
	Leads  func() bool
	// TellLeader calls Prefer on the leader.
	TellLeader func(context.Context, Hint) error
	// Interval is how often the jobs are read, and the unit of all retry delays.
	Interval time.Duration
	Logger   *slog.Logger
	// Memory pays for the transfers from a target beyond 16 at a time. Without it, there are none.
	Memory *shares.Pool
	// Carriers lets other nodes copy large parts.
	Carriers *carry.Pool
	// Warn records an event for the operator, and must not block.
	Warn func(reason string)
	// Local is set on a node that runs on a MinIO volume.
	Local *Local
}

// Migrator is one node's part in all migrations.
type Migrator struct {
	Config
	maxPart int64     // a larger object is copied in ranges
	hints   chan Hint // on their way to the leader
	meter   meter
	warned  sync.Map // the buckets and keys that noteReplacedKey has reported

	mu    sync.Mutex
	jobs  map[string]*job        // by bucket; only on the leader
	slots map[string]targetSlots // by target
}

// New returns a Migrator. It serves reads at once, and copies while Run is running.
func New(cfg Config) *Migrator {
	return &Migrator{
		Config: cfg, maxPart: metadata.MaxPartSize, hints: make(chan Hint, maxHints),
		jobs: map[string]*job{}, slots: map[string]targetSlots{},
	}
}

// sourceOf looks the target up each time, so that a new secret or address takes effect.
func (m *Migrator) sourceOf(ctx context.Context, q metadata.MigrationRequest) (source.Bucket, error) {
	b, err := m.Source(ctx, q.Target, q.Bucket)
	b.Versioned, b.Locked = q.Versioning != metadata.Unversioned, q.ObjectLock
	return b, err
}
