package metadata

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types of migrations, which copy a bucket from another object store. They are documented in internal/catalog.
//
//nolint:revive // each is documented at its declaration
type (
	Amount           = objects.Amount
	Conclusion       = transfer.Conclusion
	Content          = objects.Content
	Description      = transfer.Description
	Fill             = transfer.Fill
	ImportCursor     = transfer.ImportCursor
	ListPosition     = objects.ListPosition
	Migration        = objects.Migration
	MigrationOutcome = objects.MigrationOutcome
	MigrationRequest = objects.MigrationRequest
	MigrationState   = objects.MigrationState
	SourceVersion    = objects.SourceVersion
	Stub             = transfer.Stub
	StubQuery        = transfer.StubQuery
	ImportHistory    = transfer.ImportHistory
	Verdict          = transfer.Verdict
)

// Constants of migrations.
const (
	EventMigration     = transfer.EventMigration
	MigrationIndexing  = objects.MigrationIndexing
	MigrationCopying   = objects.MigrationCopying
	MigrationFinished  = objects.MigrationFinished
	MigrationCanceling = objects.MigrationCanceling

	ConcludeCompared  = transfer.ConcludeCompared
	ConcludeFinished  = transfer.ConcludeFinished
	ConcludeUnchecked = transfer.ConcludeUnchecked
	ConcludeCanceled  = transfer.ConcludeCanceled

	VerdictSame     = transfer.VerdictSame
	VerdictSettled  = transfer.VerdictSettled
	VerdictMissing  = transfer.VerdictMissing
	VerdictNewer    = transfer.VerdictNewer
	VerdictOlder    = transfer.VerdictOlder
	VerdictConflict = transfer.VerdictConflict
	VerdictUnknown  = transfer.VerdictUnknown
)

// Errors of migrations.
var (
	ErrBucketIndexing   = txn.ErrBucketIndexing
	ErrMigrating        = txn.ErrMigrating
	ErrMigrationChanged = txn.ErrMigrationChanged
	ErrNoMigration      = txn.ErrNoMigration
	ErrStub             = txn.ErrStub
	ErrStubGone         = txn.ErrStubGone
	ErrStubsLeft        = txn.ErrStubsLeft
)

// HiddenUpload returns an UploadRef for a hidden upload to the given key. A hidden upload is a multipart upload
// that clients cannot list. The cluster uses such an upload, for example during a migration, to hold the parts of
// an object until all have been written and can be attached to the object.
func HiddenUpload(bucket, key string, id layout.UploadID) UploadRef {
	return objects.HiddenUpload(bucket, key, id)
}
