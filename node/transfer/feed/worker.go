package feed

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/inflight"
)

// Limits of one consumer.
const (
	parallel      = inflight.Min // calls at once; replication may make more
	readPage      = 256          // entries
	maxWindow     = 10_000       // changes in memory, apart from those set aside
	maxRetries    = 10_000       // Retry rows in memory
	maxRejections = 10           // of one notification, before it may be given up
	maxWaits      = 3            // postponed calls of a key, before it gets a Retry row

	rotateAbove      = maxRetries / 2 // Retry rows, from which on they take turns in memory
	maxStoredRetries = 1_000_000
)

// maxLoaded limits the changes that all consumers hold in memory. Each may always hold one page.
const maxLoaded = 200_000

// Delays, in units of Worker.Interval.
const (
	maxBackOff   = 60
	longTransfer = 10 // after which a running Sync gets a Retry row
	checkEvery   = 10
	trimEvery    = 60
)

// Registry is the part of the registry that a Worker uses.
type Registry interface {
	FeedSignal() <-chan struct{}
	TakeChangedFeeds() (buckets []string)
	BucketFeedStatus(bucket string) ([]metadata.ConsumerStatus, error)
	EpochRules(c metadata.Consumer) ([]byte, error)
	FeedEntries(ctx context.Context, id metadata.ConsumerID, after uint64, limit int) ([]metadata.FeedEntry, error)
	Retries(id metadata.ConsumerID, after string, limit int) ([]metadata.Retry, error)
	Advance(ctx context.Context, a metadata.Advance) error
	TrimFeed(ctx context.Context, bucket string, id metadata.FeedID, keepBytes int64, notAfter uint64) error
	SetFeedFull(ctx context.Context, bucket string, full bool) error
	RecentTarget(ctx context.Context, name string) (metadata.Target, error)
	RetryOf(id metadata.ConsumerID, key string) (metadata.Retry, bool, error)
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	VersionBefore(bucket, key string, seq uint64) (metadata.Object, bool, error)
}

// Worker runs all consumers while its node is the leader. If two nodes believe that they lead, a
// change may be delivered twice, but none is skipped. All fields but Open, Memory, Started, LiveLimits
// and LiveScanInterval are required.
type Worker struct {
	Registry Registry
	Notifier Notifier
	Syncer   Syncer
	Leads    func() bool
	Limits   Limits

	// Open returns the destination of a replication consumer. If it is set, Syncer is not used.
	Open func(metadata.Consumer) Destination

	// Memory pays for the transfers that replication runs beyond 16 at a time. Without it, there are none.
	Memory *shares.Pool

	// Started is when this node started. Its registry may be an old copy, which only a replica
	// notices, so each ordinary bucket is scanned once after that time.
	Started time.Time

	// Interval is how often a consumer stores its progress and the limits are checked. It is also the
	// first back-off.
	Interval time.Duration

	// ScanInterval is the time from the end of a replication scan to the start of the next.
	ScanInterval time.Duration

	// LiveLimits and LiveScanInterval, if set, replace Limits and ScanInterval.
	LiveLimits       tunable.Value[Limits]
	LiveScanInterval tunable.Duration

	Now    func() time.Time          // the cluster's time
	Event  func(kind, reason string) // records an operator event, and must not block
	Logger *slog.Logger

	loaded atomic.Int64 // changes in all windows
}

// Run works until ctx ends.
func (w *Worker) Run(ctx context.Context) error {
	tick.WhileLeading(ctx, w.Interval, w.Leads, w.lead)
	return nil
}

// lead returns when this node no longer leads and all calls have ended. It reads only the rows of buckets for which
// the registry has signalled a change.
func (w *Worker) lead(ctx context.Context) {
	r := &roster{Worker: w, consumers: map[string]map[consumerKey]*consumer{}, statuses: map[string][]metadata.ConsumerStatus{}}
	defer r.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.running.Go(func() { (&keeper{Worker: w}).run(ctx, r) })

	var restUntil time.Time
	for stale := true; ctx.Err() == nil && w.Leads(); {
		began, changed := time.Now(), w.Registry.TakeChangedFeeds()
		if stale {
			changed = []string{allBuckets}
		}
		if stale = r.refresh(ctx, changed) != nil; stale { // the node reports its registry
			_ = tick.Sleep(ctx, w.Interval)
			continue
		}
		// However fast clients write, this loop takes at most 10% of a core. It saves up its idle time, so that it need
		// not rest after a short burst.
		restUntil = later(restUntil, began.Add(-w.Interval/10)).Add(min(10*time.Since(began), w.Interval))
		if rest := time.Until(restUntil); rest > 0 {
			_ = tick.Sleep(ctx, rest)
		}
		select {
		case <-ctx.Done():
		case <-tick.EndOf(w.Interval):
		case <-w.Registry.FeedSignal():
		}
	}
}
