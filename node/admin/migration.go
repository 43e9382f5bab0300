package admin

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// The values of Migration.State.
const (
	MigrationIndexing  = "indexing" // clients get 503
	MigrationCopying   = "copying"
	MigrationRetrying  = "retrying" // see Problem; the leader keeps trying
	MigrationPaused    = "paused"
	MigrationStopped   = "stopped"   // see Problem; it waits for the operator
	MigrationFailed    = "failed"    // only failed versions are left
	MigrationComparing = "comparing" // nothing is left, but the index has not been compared with the source yet
	MigrationCopied    = "copied"    // nothing is left, and the last comparison found no difference
	MigrationDiffers   = "differs"   // nothing is left, but versions were dropped or the last comparison found differences

	// In these states, the migration has ended.
	MigrationFinished   = "finished"   // the bucket has everything
	MigrationIncomplete = "incomplete" // versions were dropped, or differences were left
	MigrationUnchecked  = "unchecked"  // the final comparison was skipped
	MigrationCanceled   = "canceled"
)

// The number of failures in a Migration.
const (
	DefaultMigrationFailures = 20
	MaxMigrationFailures     = 100_000
)

// Volume counts versions, without delete markers, and their bytes.
type Volume struct {
	Versions int64 `json:"versions"`
	Bytes    int64 `json:"bytes"`
}

// Migration is the state of the migration of one bucket.
type Migration struct {
	Bucket  string `json:"bucket"`
	Target  string `json:"target"`
	State   string `json:"state"`
	Problem string `json:"problem,omitempty"`

	Started  time.Time `json:"started"`
	Indexed  time.Time `json:"indexed,omitzero"` // since when clients can use the bucket
	Finished time.Time `json:"finished,omitzero"`

	Total         Volume `json:"total"` // the sum of the next four
	Copied        Volume `json:"copied"`
	Left          Volume `json:"left"`
	Replaced      Volume `json:"replaced"` // deleted or overwritten by clients before they were copied
	Dropped       Volume `json:"dropped"`
	DeleteMarkers int64  `json:"delete_markers"`
	SizeOnly      int64  `json:"size_only"` // copied versions that no ETag or checksum confirmed
	Failed        int64  `json:"failed"`    // versions of Left whose last copy failed

	LastVerification *Verification `json:"last_verification,omitempty"`

	Compared    time.Time `json:"compared,omitzero"` // when the bucket was last compared with the source
	Differences int64     `json:"differences"`       // that this comparison left

	VersionsPerSecond float64 `json:"versions_per_second"`
	BytesPerSecond    float64 `json:"bytes_per_second"`
	SecondsLeft       float64 `json:"seconds_left,omitempty"` // an estimate

	NotCopied  []string           `json:"settings_not_copied" nullable:"true"`
	Failures   []MigrationFailure `json:"failures,omitempty"`
	Unverified []SourceVersion    `json:"unverified,omitempty"` // some of SizeOnly, which were read twice
	Warnings   []string           `json:"warnings,omitempty"`
}

// Ended reports whether the bucket no longer depends on the source.
func (m Migration) Ended() bool {
	return slices.Contains([]string{MigrationFinished, MigrationIncomplete, MigrationUnchecked, MigrationCanceled}, m.State)
}

// NeedsAttention reports whether something has failed, or the bucket may lack something that will not be copied.
func (m Migration) NeedsAttention() bool {
	return m.Problem != "" || m.Failed > 0 || m.Differences > 0 || m.Dropped.Versions > 0 || m.Ended() && m.State != MigrationFinished
}

// SourceVersion names a version at the source of a migration.
type SourceVersion struct {
	Key       string `json:"key"`
	VersionID string `json:"version_id"`
}

// MigrationFailure is a version that could not be copied.
type MigrationFailure struct {
	SourceVersion
	Error string `json:"error"`
}

// SourceCheck is a new listing of the source, or one page of it.
type SourceCheck struct {
	Listed        Volume          `json:"listed"`
	DeleteMarkers int64           `json:"delete_markers"`
	Late          []SourceVersion `json:"late_writes"`    // written after the start, and not migrated
	Next          string          `json:"next,omitempty"` // the cursor of the next page; "" on the last
}

// The routes of migrations.
var (
	ListMigrations  = shows[None, []Migration]("GET /v1/migrations").inConsole(policy.ViewCluster)
	ShowMigration   = reveals[MigrationQuery, Migration]("GET /v1/migration").withLimit("failures", DefaultMigrationFailures, 0, MaxMigrationFailures)
	RecheckSource   = reveals[SourceQuery, SourceCheck]("GET /v1/migration/source")
	StartMigration  = changes[MigrationStart, Migration]("POST /v1/migration", metadata.EventMigration, "start migration", "bucket", "from", "owner", "skip_settings")
	PauseMigration  = changes[string, Migration]("POST /v1/migration/pause", metadata.EventMigration, "pause migration", "bucket").parameter("bucket")
	DropFailed      = changes[string, Migration]("POST /v1/migration/drop-failed", metadata.EventMigration, "drop failed versions", "bucket").parameter("bucket")
	FinishMigration = changes[string, Migration]("POST /v1/migration/finish", metadata.EventMigration, "finish migration", "bucket").parameter("bucket")
	CancelMigration = changes[string, Migration]("POST /v1/migration/cancel", metadata.EventMigration, "cancel migration", "bucket").parameter("bucket")
)

// MigrationQuery selects a migration, and how many of its failures to list.
type MigrationQuery struct {
	Bucket   string `query:"bucket"`
	Failures int    `query:"failures"`
}

// SourceQuery selects a page of the check of a migration's source.
type SourceQuery struct {
	Bucket string `query:"bucket"`
	After  string `query:"after"`
}

// Migrations returns all migrations.
func (c *Client) Migrations(ctx context.Context) ([]Migration, error) {
	return ListMigrations.Call(ctx, c, None{})
}

// Migration returns the migration of a bucket, with up to the given number of failures.
func (c *Client) Migration(ctx context.Context, bucket string, failures int) (Migration, error) {
	return ShowMigration.Call(ctx, c, MigrationQuery{bucket, failures})
}

// MigrationStart starts or resumes a migration.
type MigrationStart struct {
	Bucket string `query:"bucket"`
	From   string `query:"from"`  // the target; may be "" to resume
	Owner  string `query:"owner"` // ID of the user who owns or is to own the bucket; default usr-root

	// SkipSettings leaves out the settings that a migration from a target without a bucket copies.
	SkipSettings bool `query:"skip_settings,omitzero"`
}

// StartMigrationFor starts or resumes a migration, and does not wait for it.
func (c *Client) StartMigrationFor(ctx context.Context, s MigrationStart) (Migration, error) {
	return StartMigration.Call(ctx, c, s)
}

// PauseMigration stops the background copy.
func (c *Client) PauseMigration(ctx context.Context, bucket string) (Migration, error) {
	return PauseMigration.Call(ctx, c, bucket)
}

// DropFailed gives up some of the failed versions.
func (c *Client) DropFailed(ctx context.Context, bucket string) (Migration, error) {
	return DropFailed.Call(ctx, c, bucket)
}

// RecheckSource lists one page of the source again.
func (c *Client) RecheckSource(ctx context.Context, bucket, after string) (SourceCheck, error) {
	return RecheckSource.Call(ctx, c, SourceQuery{bucket, after})
}

// FinishMigration ends a migration that has nothing left to copy. It compares the bucket with its
// source first, and returns ErrRefused if they differ.
func (c *Client) FinishMigration(ctx context.Context, bucket string) (Migration, error) {
	return FinishMigration.Call(ctx, c, bucket)
}

// CancelMigration takes one step towards ending a migration without its remaining versions.
func (c *Client) CancelMigration(ctx context.Context, bucket string) (Migration, error) {
	return CancelMigration.Call(ctx, c, bucket)
}

// OpenMigration is an unfinished migration in a Status. It leaves out the text of errors, which can
// contain keys that a support bundle would not recognize as names.
type OpenMigration struct {
	Bucket  string `json:"bucket"`
	State   string `json:"state"`
	Indexed bool   `json:"indexed"`
	Left    int64  `json:"left"`
	Failed  int64  `json:"failed"`

	WaitsForSpace bool `json:"waits_for_space,omitempty"`
}
