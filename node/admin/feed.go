package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// FeedService shows and controls the consumers of the buckets' change feeds.
type FeedService interface {
	// FeedStatus reads this node's copy of the registry, so it works without a leader.
	FeedStatus(ctx context.Context) (FeedStatus, error)

	// FeedFailures returns up to limit keys of a bucket that replication has failed to copy.
	FeedFailures(ctx context.Context, bucket string, limit int) (FeedFailures, error)

	// ResumeFeed resumes the paused consumers of a bucket, or of all buckets for "".
	ResumeFeed(ctx context.Context, bucket string) error

	// AcknowledgeLost ends the finding about lost notifications for a bucket, or for all buckets.
	AcknowledgeLost(ctx context.Context, bucket string) error
}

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
	FeedDiverged   = "diverged" // the replica has changes that its source lacks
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

// FeedStatus returns the lag, backlog and errors of every consumer.
func (c *Client) FeedStatus(ctx context.Context) (FeedStatus, error) {
	return ask[FeedStatus](ctx, c, "GET /v1/feed", nil)
}

func (h *handler) feedStatus(r *http.Request) (any, error) {
	status := h.replication.ConfirmedStatus
	if status == nil || ActorOf(r.Context()).User.ID != "" { // the console asks every few seconds
		status = h.feeds.FeedStatus
	}
	s, err := status(r.Context())
	s.Consumers = list(s.Consumers)
	return s, err
}

// FeedFailures returns up to limit keys of a bucket that replication has failed to copy.
func (c *Client) FeedFailures(ctx context.Context, bucket string, limit int) (FeedFailures, error) {
	return ask[FeedFailures](ctx, c, "GET /v1/feed/failures", url.Values{"bucket": {bucket}, "limit": {strconv.Itoa(limit)}})
}

func (h *handler) feedFailures(r *http.Request) (any, error) {
	query, limit := r.URL.Query(), DefaultFeedFailures
	if query.Get("bucket") == "" {
		return nil, fmt.Errorf("%w: bucket is required", ErrInvalid)
	}
	if query.Has("limit") {
		var err error
		if limit, err = strconv.Atoi(query.Get("limit")); err != nil || limit < 1 || limit > MaxFeedFailures {
			return nil, fmt.Errorf("%w: limit must be between 1 and %d", ErrInvalid, MaxFeedFailures)
		}
	}
	l, err := h.feeds.FeedFailures(r.Context(), query.Get("bucket"), limit)
	l.Failures = list(l.Failures)
	return l, err
}

// ResumeFeed resumes the paused and diverged consumers of a bucket, or of all buckets for "".
func (c *Client) ResumeFeed(ctx context.Context, bucket string) error {
	_, err := ask[struct{}](ctx, c, "POST /v1/feed/resume", url.Values{"bucket": {bucket}})
	return err
}

func (h *handler) resumeFeed(r *http.Request) (any, error) {
	bucket, err := onlyBucket(r) // a dry_run that was ignored would destroy data
	if err != nil {
		return nil, err
	}
	return struct{}{}, h.feeds.ResumeFeed(r.Context(), bucket)
}

// AcknowledgeLost ends the finding about lost notifications for a bucket, or for all buckets for "".
func (c *Client) AcknowledgeLost(ctx context.Context, bucket string) error {
	_, err := ask[struct{}](ctx, c, "POST /v1/feed/acknowledge", url.Values{"bucket": {bucket}})
	return err
}

func (h *handler) acknowledgeLost(r *http.Request) (any, error) {
	return struct{}{}, h.feeds.AcknowledgeLost(r.Context(), r.URL.Query().Get("bucket"))
}

// needsFeeds makes a route depend on Config.Feeds.
func (h *handler) needsFeeds(f answerFunc) answerFunc {
	if h.feeds == nil {
		return noRoute
	}
	return f
}
