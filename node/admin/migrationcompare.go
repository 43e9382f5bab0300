package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// The number of differences in a MigrationComparison.
const (
	DefaultMigrationDifferences = 1000
	MaxMigrationDifferences     = 100_000
)

// CatchUpOptions says what a catch-up does besides indexing missing and newer versions.
type CatchUpOptions struct {
	Delete   bool `query:"delete"`   // remove the versions that the source has deleted, and take its older ones
	Undelete bool `query:"undelete"` // index the versions of kind "unknown"
	Limit    int  `query:"limit"`    // of the differences that are named

	// Reopen opens a migration that has ended, if its bucket differs from the source. So does Undelete.
	// Without either, the catch-up of such a migration only compares.
	Reopen bool `query:"reopen,omitzero"`
}

// EndOptions says how a migration is finished.
type EndOptions struct {
	SkipCheck bool `query:"skip_check"` // end it without a comparison
	Limit     int  `query:"limit"`      // of the differences that are named

	// KeepSettings ends it even if the source has changed its bucket settings since they were copied.
	KeepSettings bool `query:"keep_settings,omitzero"`
	// SkipCount ends it even if a MinIO server's object count is unreadable or out of date, but not if that is too high.
	SkipCount bool `query:"skip_count,omitzero"`
}

// MigrationDifference is a version in which a bucket and its source differ.
type MigrationDifference struct {
	SourceVersion
	// Kind is missing, newer, older, deleted, conflict, unknown or unlisted; or settings, without a key.
	Kind string `json:"kind"`
}

// MigrationComparison is the result of comparing a bucket with a new listing of its source.
type MigrationComparison struct {
	Migration     Migration             `json:"migration"` // afterwards
	Listed        Volume                `json:"listed"`
	DeleteMarkers int64                 `json:"delete_markers"`
	Resolved      int64                 `json:"resolved"` // differences that a catch-up has removed
	Left          int64                 `json:"left"`     // the others
	Kinds         map[string]int64      `json:"kinds"`    // Left, by kind
	Differences   []MigrationDifference `json:"differences"`
}

// The endpoints that compare a bucket with its source.
var (
	CatchUpMigration = changes[CatchUpRequest, MigrationComparison]("POST /v1/migration/catch-up", metadata.EventMigration, "catch up with the source", "bucket", "delete", "undelete", "reopen").
				withLimit("limit", DefaultMigrationDifferences, 0, MaxMigrationDifferences)
	EndMigration = changes[EndRequest, MigrationComparison]("POST /v1/migration/end", metadata.EventMigration,
		"compare and finish migration", "bucket", "skip_check", "keep_settings", "skip_count").
		withLimit("limit", DefaultMigrationDifferences, 0, MaxMigrationDifferences)
)

// CatchUpRequest is the request of CatchUpMigration.
type CatchUpRequest struct {
	Bucket string `query:"bucket"`
	CatchUpOptions
}

// EndRequest is the request of EndMigration.
type EndRequest struct {
	Bucket string `query:"bucket"`
	EndOptions
}

// CatchUpMigration compares a bucket with its source, and indexes what it lacks. It takes as long
// as a listing of the source.
func (c *Client) CatchUpMigration(ctx context.Context, bucket string, o CatchUpOptions) (MigrationComparison, error) {
	return CatchUpMigration.Call(ctx, c, CatchUpRequest{bucket, o})
}

// EndMigration compares a bucket with its source, and finishes its migration if they do not differ.
// Unlike FinishMigration, it returns the differences instead of an error.
func (c *Client) EndMigration(ctx context.Context, bucket string, o EndOptions) (MigrationComparison, error) {
	return EndMigration.Call(ctx, c, EndRequest{bucket, o})
}
