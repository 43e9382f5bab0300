package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// MigrationService migrates buckets from other S3 stores.
type MigrationService interface {
	// Migrations returns the running or most recent migration of each bucket, without its failures.
	Migrations(ctx context.Context) ([]Migration, error)

	// Migration returns that of one bucket, with up to the given number of failures and of unverified copies.
	Migration(ctx context.Context, bucket string, failures int) (Migration, error)

	// StartMigration starts a migration, and creates the bucket if necessary. If the bucket has one,
	// it resumes that and retries its failed versions; the target may then be "".
	StartMigration(ctx context.Context, bucket, target string) (Migration, error)

	// PauseMigration stops the background copy. Clients still read from the source.
	PauseMigration(ctx context.Context, bucket string) (Migration, error)

	// DropFailed gives up some of the failed versions. Repeat it until none is left.
	DropFailed(ctx context.Context, bucket string) (Migration, error)

	// RecheckSource lists one page of the source again. after is "" or the Next of the previous page.
	RecheckSource(ctx context.Context, bucket, after string) (SourceCheck, error)

	// FinishMigration ends a migration that has nothing left to copy, unless a comparison with the
	// source finds differences.
	FinishMigration(ctx context.Context, bucket string) (Migration, error)

	// CancelMigration deletes an incomplete index, or gives up some of the versions that are not
	// copied. Repeat it until the migration has ended.
	CancelMigration(ctx context.Context, bucket string) (Migration, error)
}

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

var (
	listMigrations  = shows[None, []Migration]("GET /v1/migrations").inConsole(policy.ViewCluster)
	showMigration   = reveals[migrationQuery, Migration]("GET /v1/migration").withLimit("failures", DefaultMigrationFailures, 0, MaxMigrationFailures)
	recheckSource   = reveals[sourceQuery, SourceCheck]("GET /v1/migration/source")
	startMigration  = changes[MigrationStart, Migration]("POST /v1/migration", metadata.EventMigration, "start migration", "bucket", "from", "owner", "skip_settings")
	pauseMigration  = changes[string, Migration]("POST /v1/migration/pause", metadata.EventMigration, "pause migration", "bucket").parameter("bucket")
	dropFailed      = changes[string, Migration]("POST /v1/migration/drop-failed", metadata.EventMigration, "drop failed versions", "bucket").parameter("bucket")
	finishMigration = changes[string, Migration]("POST /v1/migration/finish", metadata.EventMigration, "finish migration", "bucket").parameter("bucket")
	cancelMigration = changes[string, Migration]("POST /v1/migration/cancel", metadata.EventMigration, "cancel migration", "bucket").parameter("bucket")
)

type migrationQuery struct {
	Bucket   string `query:"bucket"`
	Failures int    `query:"failures"`
}

type sourceQuery struct {
	Bucket string `query:"bucket"`
	After  string `query:"after"`
}

// Migrations returns all migrations.
func (c *Client) Migrations(ctx context.Context) ([]Migration, error) {
	return listMigrations.Call(ctx, c, None{})
}

// Migration returns the migration of a bucket, with up to the given number of failures.
func (c *Client) Migration(ctx context.Context, bucket string, failures int) (Migration, error) {
	return showMigration.Call(ctx, c, migrationQuery{bucket, failures})
}

func (h *handler) migration(ctx context.Context, q migrationQuery) (Migration, error) {
	return h.cfg.Migrations.Migration(ctx, q.Bucket, q.Failures)
}

// MigrationStart starts or resumes a migration.
type MigrationStart struct {
	Bucket string `query:"bucket"`
	From   string `query:"from"`  // the target; may be "" to resume
	Owner  string `query:"owner"` // ID of the user who owns or is to own the bucket; default usr-root

	// SkipSettings leaves out the settings that a migration from a target without a bucket copies.
	SkipSettings bool `query:"skip_settings,omitzero"`
}

// StartMigration is StartMigrationFor with a bucket of root.
func (c *Client) StartMigration(ctx context.Context, bucket, target string) (Migration, error) {
	return c.StartMigrationFor(ctx, MigrationStart{Bucket: bucket, From: target})
}

// StartMigrationFor starts or resumes a migration, and does not wait for it.
func (c *Client) StartMigrationFor(ctx context.Context, s MigrationStart) (Migration, error) {
	return startMigration.Call(ctx, c, s)
}

func (h *handler) startMigration(ctx context.Context, s MigrationStart) (Migration, error) {
	switch {
	case s.Owner == "" && !s.SkipSettings:
		return h.cfg.Migrations.StartMigration(ctx, s.Bucket, s.From)
	case h.cfg.StartMigration == nil:
		return Migration{}, fmt.Errorf("%w: this server does not support owner or skip_settings", ErrInvalid)
	}
	return h.cfg.StartMigration(ctx, s)
}

// PauseMigration stops the background copy.
func (c *Client) PauseMigration(ctx context.Context, bucket string) (Migration, error) {
	return pauseMigration.Call(ctx, c, bucket)
}

// DropFailed gives up some of the failed versions.
func (c *Client) DropFailed(ctx context.Context, bucket string) (Migration, error) {
	return dropFailed.Call(ctx, c, bucket)
}

// RecheckSource lists one page of the source again.
func (c *Client) RecheckSource(ctx context.Context, bucket, after string) (SourceCheck, error) {
	return recheckSource.Call(ctx, c, sourceQuery{bucket, after})
}

func (h *handler) recheckSource(ctx context.Context, q sourceQuery) (SourceCheck, error) {
	return h.cfg.Migrations.RecheckSource(ctx, q.Bucket, q.After)
}

// FinishMigration ends a migration that has nothing left to copy. It compares the bucket with its
// source first, and returns ErrRefused if they differ.
func (c *Client) FinishMigration(ctx context.Context, bucket string) (Migration, error) {
	return finishMigration.Call(ctx, c, bucket)
}

// CancelMigration takes one step towards ending a migration without its remaining versions.
func (c *Client) CancelMigration(ctx context.Context, bucket string) (Migration, error) {
	return cancelMigration.Call(ctx, c, bucket)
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

func (m OpenMigration) failing() bool {
	return m.Failed > 0 || m.State == MigrationRetrying || m.State == MigrationStopped || m.State == MigrationDiffers
}

// waitsForSpace reports whether the state of the takeover already explains a migration.
func (s *Status) waitsForSpace(m OpenMigration) bool {
	return s.Takeover.State == TakeoverPaused && m.WaitsForSpace && m.Failed == 0
}

// maxNamedMigrations keeps a finding readable while hundreds of buckets are migrated.
const maxNamedMigrations = 5

// migrating describes the migrations that are failing, or the others.
func (s *Status) migrating(failing bool) string {
	var all []string
	for _, m := range s.Migrations {
		if m.failing() != failing || s.waitsForSpace(m) {
			continue
		}
		text := fmt.Sprintf("the migration of bucket %q is in state %s, with %s left", m.Bucket, m.State, count(int(m.Left), "version"))
		if m.Failed > 0 {
			text += fmt.Sprintf(" (%d failed)", m.Failed)
		}
		if !m.Indexed {
			text += ", and the bucket is closed to clients"
		}
		all = append(all, text)
	}
	if more := len(all) - maxNamedMigrations; more > 0 {
		all = append(all[:maxNamedMigrations], "and "+count(more, "more migration"))
	}
	if s.Takeover.State != "" && s.Takeover.NeedsAttention == failing && !s.Takeover.awaitsFree() {
		text := cmp.Or(s.Takeover.Advice, DescribeTakeover(s.Takeover.State))
		if s.Takeover.State == TakeoverCopied { // and yet it needs attention
			text = "the MinIO volume is copied, but some access was lost or a step has failed"
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

// migrationStatusCommands show the details of the failing migrations.
func migrationStatusCommands(s *Status) (all [][]string) {
	if s.Takeover.NeedsAttention {
		all = append(all, []string{"partctl", "migrate", "volume"})
	}
	for _, m := range s.Migrations {
		if m.failing() && !s.waitsForSpace(m) && len(all) < maxNamedMigrations {
			all = append(all, []string{"partctl", "migrate", "status", "--bucket", m.Bucket})
		}
	}
	return all
}
