package metadata

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
)

// Types of migrations.
//
//nolint:revive // each is documented at its declaration
type (
	Amount           = catalog.Amount
	Conclusion       = catalog.Conclusion
	Content          = catalog.Content
	Description      = catalog.Description
	Fill             = catalog.Fill
	ImportCursor     = catalog.ImportCursor
	ListPosition     = catalog.ListPosition
	Migration        = catalog.Migration
	MigrationOutcome = catalog.MigrationOutcome
	MigrationRequest = catalog.MigrationRequest
	MigrationState   = catalog.MigrationState
	SourceVersion    = catalog.SourceVersion
	Stub             = catalog.Stub
	StubQuery        = catalog.StubQuery
	Verdict          = catalog.Verdict
)

// Constants of migrations.
const (
	EventMigration     = catalog.EventMigration
	MigrationIndexing  = catalog.MigrationIndexing
	MigrationCopying   = catalog.MigrationCopying
	MigrationFinished  = catalog.MigrationFinished
	MigrationCanceling = catalog.MigrationCanceling

	ConcludeCompared  = catalog.ConcludeCompared
	ConcludeFinished  = catalog.ConcludeFinished
	ConcludeUnchecked = catalog.ConcludeUnchecked
	ConcludeCanceled  = catalog.ConcludeCanceled

	VerdictSame     = catalog.VerdictSame
	VerdictSettled  = catalog.VerdictSettled
	VerdictMissing  = catalog.VerdictMissing
	VerdictNewer    = catalog.VerdictNewer
	VerdictOlder    = catalog.VerdictOlder
	VerdictConflict = catalog.VerdictConflict
	VerdictUnknown  = catalog.VerdictUnknown
)

// Errors of migrations.
var (
	ErrBucketIndexing   = catalog.ErrBucketIndexing
	ErrMigrating        = catalog.ErrMigrating
	ErrMigrationChanged = catalog.ErrMigrationChanged
	ErrNoMigration      = catalog.ErrNoMigration
	ErrStub             = catalog.ErrStub
	ErrStubGone         = catalog.ErrStubGone
	ErrStubsLeft        = catalog.ErrStubsLeft
)

// HiddenUpload returns the name of a hidden upload for a key. See Content.
func HiddenUpload(bucket, key string, id layout.UploadID) UploadRef {
	return catalog.HiddenUpload(bucket, key, id)
}
