package feed

import (
	"context"
	"log/slog"
	"sync"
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
	FeedStatus() ([]metadata.ConsumerStatus, error)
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

// lead returns when this node no longer leads and all calls have ended. It reads rows only after
// the registry has signalled a change.
func (w *Worker) lead(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var latest atomic.Pointer[[]metadata.ConsumerStatus]
	wg.Go(func() { (&keeper{Worker: w}).run(ctx, &latest) })

	consumers := map[consumerKey]*consumer{}
	for changed := true; ctx.Err() == nil && w.Leads(); {
		if changed {
			began := time.Now()
			if all, err := w.Registry.FeedStatus(); err == nil { // else the node reports its registry
				changed = false
				latest.Store(&all)
				consumers = w.distribute(ctx, &wg, consumers, all)
			}
			// However fast clients write, this loop takes at most 5% of a core.
			_ = tick.Sleep(ctx, min(max(w.Interval/20, 20*time.Since(began)), w.Interval))
		}
		select {
		case <-ctx.Done():
		case <-tick.EndOf(w.Interval):
		case <-w.Registry.FeedSignal():
			changed = true
		}
	}
}

// consumerKey includes the kind, because a target's name can be used again for another type.
type consumerKey struct {
	metadata.ConsumerID
	kind metadata.ConsumerKind
}

// distribute gives each consumer its status. It starts new consumers and stops removed ones.
func (w *Worker) distribute(ctx context.Context, wg *sync.WaitGroup, old map[consumerKey]*consumer, all []metadata.ConsumerStatus) map[consumerKey]*consumer {
	current := make(map[consumerKey]*consumer, len(all))
	var starts []func()
	for _, s := range all {
		id := consumerKey{s.ConsumerID, s.Kind}
		c := old[id]
		if c == nil {
			ctx, stop := context.WithCancel(ctx)
			c = newConsumer(w, s, stop)
			starts = append(starts, func() { c.run(ctx) })
		}
		c.offer(s)
		current[id] = c
	}
	if len(starts) > 0 || len(current) != len(old) {
		introduce(current)
	}
	for _, start := range starts {
		wg.Go(start)
	}
	for id, c := range old {
		if current[id] == nil {
			c.stop()
		}
	}
	return current
}
