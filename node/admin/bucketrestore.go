package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// RestoreRequest says what to restore.
type RestoreRequest struct {
	Bucket  string    `json:"bucket"`
	To      time.Time `json:"to"`
	Prefix  string    `json:"prefix,omitempty"`
	Inexact bool      `json:"inexact,omitempty"` // allows a time before the earliest exact one
}

// MaxRestorePrefix limits RestoreRequest.Prefix, in bytes. No object key is longer.
const MaxRestorePrefix = 1024

// Check returns ErrInvalid if the request is incomplete or inconsistent.
func (q RestoreRequest) Check() error {
	switch {
	case q.Bucket == "":
		return fmt.Errorf("%w: bucket is required", ErrInvalid)
	case q.To.IsZero():
		return fmt.Errorf("%w: to is required", ErrInvalid)
	case len(q.Prefix) > MaxRestorePrefix:
		return fmt.Errorf("%w: the prefix is longer than %d bytes", ErrInvalid, MaxRestorePrefix)
	}
	return nil
}

// RestoreCounts counts keys.
type RestoreCounts struct {
	Checked  int64 `json:"checked"`
	Restored int64 `json:"restored"` // get their earlier version back
	Deleted  int64 `json:"deleted"`  // get a delete marker, because they did not exist then
	Skipped  int64 `json:"skipped"`  // their version of that time was deleted permanently
}

// The values of BucketRestore.State.
const (
	RestoreRunning = "running"
	RestoreStalled = "stalled" // it is still retried, and the bucket is still closed
	RestoreDone    = "done"
	RestoreAborted = "aborted"
)

// BucketRestore is the state of a restore.
type BucketRestore struct {
	ID string `json:"id"`
	RestoreRequest
	State   string    `json:"state"`
	Problem string    `json:"problem,omitempty"` // why it is stalled
	Started time.Time `json:"started"`           // also the modification time of its versions
	UndoTo  time.Time `json:"undo_to"`           // a restore to this time undoes it
	RestoreCounts
}

// Ended reports whether the bucket is open again.
func (r BucketRestore) Ended() bool { return r.State == RestoreDone || r.State == RestoreAborted }

// The values of RestoreKey.Action.
const (
	ActionRestore = "restore"
	ActionDelete  = "delete"
	ActionSkip    = "skip"
)

// RestoreKey is what a restore does to one key.
type RestoreKey struct {
	Key       string `json:"key"`
	Action    string `json:"action"`
	VersionID string `json:"version_id,omitempty"` // the version that ActionRestore brings back
}

// RestorePlan is one page of a dry run.
type RestorePlan struct {
	EarliestExact time.Time `json:"earliest_exact"`
	RestoreCounts
	Keys []RestoreKey `json:"keys"`           // those that do not stay as they are, and the skipped ones
	Next string       `json:"next,omitempty"` // the cursor of the next page; "" on the last
}

// The routes of point-in-time restores.
var (
	ShowRestore  = shows[string, BucketRestore]("GET /v1/bucket/restore").parameter("bucket").inConsole(policy.ManageAccess)
	PlanRestore  = reveals[RestorePlanQuery, RestorePlan]("GET /v1/bucket/restore/plan").inConsole(policy.ManageAccess)
	BeginRestore = changes[RestoreRequest, BucketRestore]("POST /v1/bucket/restore", metadata.EventBucketRestore, "restore bucket").inConsole(policy.ManageAccess)
	AbortRestore = changes[string, BucketRestore]("POST /v1/bucket/restore/abort", metadata.EventBucketRestore, "abort restore", "bucket").parameter("bucket").inConsole(policy.ManageAccess)
)

// RestorePlanQuery asks for the preview of a restore.
type RestorePlanQuery struct {
	Bucket  string    `query:"bucket,required"`
	To      time.Time `query:"to,required"`
	Prefix  string    `query:"prefix"`
	Inexact bool      `query:"inexact"`
	After   string    `query:"after"`
}

// PlanRestore returns one page of a dry run. after is "" or the Next of the previous page.
func (c *Client) PlanRestore(ctx context.Context, req RestoreRequest, after string) (RestorePlan, error) {
	return PlanRestore.Call(ctx, c, RestorePlanQuery{req.Bucket, req.To, req.Prefix, req.Inexact, after})
}

// BeginRestore starts a restore, and does not wait for it.
func (c *Client) BeginRestore(ctx context.Context, req RestoreRequest) (BucketRestore, error) {
	return BeginRestore.Call(ctx, c, req)
}

// AbortRestore ends the running restore of a bucket.
func (c *Client) AbortRestore(ctx context.Context, bucket string) (BucketRestore, error) {
	return AbortRestore.Call(ctx, c, bucket)
}

// BucketRestore returns the running or most recent restore of a bucket.
func (c *Client) BucketRestore(ctx context.Context, bucket string) (BucketRestore, error) {
	return ShowRestore.Call(ctx, c, bucket)
}

// RunningRestore is a restore in a Status. It leaves out the prefix, which a support bundle would
// not recognize as a name.
type RunningRestore struct {
	Bucket  string `json:"bucket"`
	Checked int64  `json:"checked"`
	Problem string `json:"problem,omitempty"` // why it is stalled
}
