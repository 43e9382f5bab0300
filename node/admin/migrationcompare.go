package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// migrationComparer is the part of a MigrationService that compares a bucket with its source.
type migrationComparer interface {
	CatchUpMigration(ctx context.Context, bucket string, o CatchUpOptions) (MigrationComparison, error)
	EndMigration(ctx context.Context, bucket string, o EndOptions) (MigrationComparison, error)
}

// The number of differences in a MigrationComparison.
const (
	DefaultMigrationDifferences = 1000
	MaxMigrationDifferences     = 100_000
)

// CatchUpOptions says what a catch-up does besides indexing missing and newer versions.
type CatchUpOptions struct {
	Delete   bool // remove the versions that the source has deleted, and take its older ones
	Undelete bool // index the versions of kind "unknown"
	Limit    int  // of the differences that are named
}

// EndOptions says how a migration is finished.
type EndOptions struct {
	SkipCheck bool // end it without a comparison
	Limit     int  // of the differences that are named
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

// CatchUpMigration compares a bucket with its source, and indexes what it lacks. It takes as long
// as a listing of the source.
func (c *Client) CatchUpMigration(ctx context.Context, bucket string, o CatchUpOptions) (MigrationComparison, error) {
	return ask[MigrationComparison](ctx, c, "POST /v1/migration/catch-up", url.Values{
		"bucket": {bucket}, "delete": {strconv.FormatBool(o.Delete)}, "undelete": {strconv.FormatBool(o.Undelete)}, "limit": {strconv.Itoa(o.Limit)},
	})
}

func (h *handler) catchUpMigration(r *http.Request) (any, error) {
	var o CatchUpOptions
	service, ok := h.migrations.(migrationComparer)
	if !ok {
		return noRoute(r)
	}
	q := r.URL.Query()
	if err := errors.Join(migrationOption(q, "delete", &o.Delete), migrationOption(q, "undelete", &o.Undelete), differenceLimit(q, &o.Limit)); err != nil {
		return nil, err
	}
	return service.CatchUpMigration(r.Context(), q.Get("bucket"), o)
}

// EndMigration compares a bucket with its source, and finishes its migration if they do not differ.
// Unlike FinishMigration, it returns the differences instead of an error.
func (c *Client) EndMigration(ctx context.Context, bucket string, o EndOptions) (MigrationComparison, error) {
	return ask[MigrationComparison](ctx, c, "POST /v1/migration/end", url.Values{
		"bucket": {bucket}, "skip_check": {strconv.FormatBool(o.SkipCheck)}, "limit": {strconv.Itoa(o.Limit)},
	})
}

func (h *handler) endMigration(r *http.Request) (any, error) {
	var o EndOptions
	service, ok := h.migrations.(migrationComparer)
	if !ok {
		return noRoute(r)
	}
	q := r.URL.Query()
	if err := errors.Join(migrationOption(q, "skip_check", &o.SkipCheck), differenceLimit(q, &o.Limit)); err != nil {
		return nil, err
	}
	c, err := service.EndMigration(r.Context(), q.Get("bucket"), o)
	auditDetail(r, "state", c.Migration.State)
	return c, err
}

func migrationOption(q url.Values, name string, into *bool) (err error) {
	if *into, err = strconv.ParseBool(q.Get(name)); err != nil && q.Has(name) {
		return fmt.Errorf("%w: %s must be true or false", ErrInvalid, name)
	}
	return nil
}

func differenceLimit(q url.Values, into *int) (err error) {
	if !q.Has("limit") {
		*into = DefaultMigrationDifferences
	} else if *into, err = strconv.Atoi(q.Get("limit")); err != nil || *into < 0 || *into > MaxMigrationDifferences {
		return fmt.Errorf("%w: limit must be a number from 0 to %d", ErrInvalid, MaxMigrationDifferences)
	}
	return nil
}
