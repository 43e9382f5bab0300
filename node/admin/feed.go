package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// FeedStatus describes all change feeds.
type FeedStatus struct {
	Consumers        []FeedConsumer `json:"consumers"` // by bucket
	Bytes            int64          `json:"bytes"`     // of all feeds, including delivered changes that are not yet removed
	BacklogBytes     int64          `json:"backlog_bytes"`
	BucketLimitBytes int64          `json:"bucket_limit_bytes"`
	TotalLimitBytes  int64          `json:"total_limit_bytes"`
}

// The values of FeedConsumer.Kind.
const (
	FeedNotification = "notification"
	FeedReplication  = "replication"
)

// The values of FeedConsumer.State. If several apply, the first one is shown.
const (
	FeedPaused     = "paused"   // after a registry restore
	FeedDiverged   = "diverged" // the replica may have changes that its source lacks
	FeedBlocking   = "blocking" // the bucket refuses writes because of this consumer
	FeedWaiting    = "waiting"  // for the end of a migration or a bucket restore
	FeedFailing    = "failing"
	FeedScanning   = "scanning"
	FeedDelivering = "delivering"
	FeedIdle       = "idle"
)

// FeedConsumer describes the delivery of one bucket's changes to one target.
type FeedConsumer struct {
	Bucket        string `json:"bucket"`
	BucketDeleted bool   `json:"bucket_deleted,omitempty"`
	Target        string `json:"target"`
	Kind          string `json:"kind"`
	State         string `json:"state"`

	LagSeconds   float64 `json:"lag_seconds"` // the age of the oldest change that is not delivered
	Backlog      int64   `json:"backlog"`     // changes in the feed, and keys that are set aside
	BacklogBytes int64   `json:"backlog_bytes"`
	Failed       int64   `json:"failed"` // keys whose replication failed; they are retried

	LastVerification *Verification `json:"last_verification,omitempty"`

	Lost               uint64 `json:"lost"` // notifications
	LostUnacknowledged uint64 `json:"lost_unacknowledged"`

	LastError string    `json:"last_error,omitempty"`
	LastScan  time.Time `json:"last_scan,omitzero"` // the end of the last complete replication scan
}

// FeedFailures lists keys that replication keeps retrying.
type FeedFailures struct {
	Failures  []FeedFailure `json:"failures"`
	Truncated bool          `json:"truncated"`
}

// FeedFailure is a key whose last attempt failed.
type FeedFailure struct {
	Target string    `json:"target"`
	Key    string    `json:"key"`
	Since  time.Time `json:"since"` // the time of its oldest change that is not delivered
	Error  string    `json:"error"`
}

// Limits of FeedFailures.
const (
	DefaultFeedFailures = 100
	MaxFeedFailures     = 10_000
)

// The routes of change feeds.
var (
	ShowFeed         = shows[None, FeedStatus]("GET /v1/feed").inConsole(policy.ViewCluster).loads(metadata.AllFeeds)
	ListFeedFailures = reveals[FeedFailuresQuery, FeedFailures]("GET /v1/feed/failures").withLimit("limit", DefaultFeedFailures, 1, MaxFeedFailures)
	ResumeFeed       = changes[string, struct{}]("POST /v1/feed/resume", metadata.EventSettings, "resume change feeds", "bucket").parameter("bucket")
	AcknowledgeLost  = changes[string, struct{}]("POST /v1/feed/acknowledge", metadata.EventSettings, "acknowledge lost notifications", "bucket").parameter("bucket")
)

// FeedFailuresQuery selects the failed deliveries to list.
type FeedFailuresQuery struct {
	Bucket string `query:"bucket,required"`
	Limit  int    `query:"limit"`
}

// FeedStatus returns the lag, backlog and errors of every consumer.
func (c *Client) FeedStatus(ctx context.Context) (FeedStatus, error) {
	return ShowFeed.Call(ctx, c, None{})
}

// FeedFailures returns up to limit keys of a bucket that replication has failed to copy.
func (c *Client) FeedFailures(ctx context.Context, bucket string, limit int) (FeedFailures, error) {
	return ListFeedFailures.Call(ctx, c, FeedFailuresQuery{bucket, limit})
}

// ResumeFeed resumes the paused and diverged consumers of a bucket, or of all buckets for "".
func (c *Client) ResumeFeed(ctx context.Context, bucket string) error {
	return ResumeFeed.do(ctx, c, bucket)
}

// AcknowledgeLost ends the finding about lost notifications for a bucket, or for all buckets for "".
func (c *Client) AcknowledgeLost(ctx context.Context, bucket string) error {
	return AcknowledgeLost.do(ctx, c, bucket)
}
