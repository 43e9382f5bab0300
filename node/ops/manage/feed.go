package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// targetsTimeout keeps the status available while the targets cannot be read, as without a leader.
const targetsTimeout = 200 * time.Millisecond

// FeedStatus reads this node's copy of the registry, so it works without a leader.
func (o *Operator) FeedStatus(ctx context.Context) (admin.FeedStatus, error) {
	s, _, err := o.feedStatus(ctx, "")
	return s, err
}

// feedStatus also returns the rows behind the consumers, in the same order. It covers one bucket, or all for "".
func (o *Operator) feedStatus(ctx context.Context, bucket string) (admin.FeedStatus, []metadata.ConsumerStatus, error) {
	limits := o.FeedLimits.Get()
	s := admin.FeedStatus{BucketLimitBytes: limits.Bucket, TotalLimitBytes: limits.Total}
	ctx, cancel := context.WithTimeout(ctx, targetsTimeout)
	defer cancel()
	all, err := o.consumerRows(bucket)
	now, backlog := o.ClusterTime(), int64(0)
	for i, c := range all {
		if i == 0 || c.Bucket != all[i-1].Bucket || c.Feed != all[i-1].Feed { // they are sorted by feed
			s.Bytes, backlog = s.Bytes+c.FeedBytes, 0
		}
		s.BacklogBytes += max(c.BacklogBytes-backlog, 0)
		backlog = max(backlog, c.BacklogBytes)
		d := describeConsumer(c, o.blocksWrites(ctx, c), now)
		if d.Kind == admin.FeedReplication && !d.BucketDeleted {
			d.LastVerification = o.lastVerification(d.Bucket, d.Target)
		}
		s.Consumers = append(s.Consumers, d)
	}
	return s, all, err
}

func (o *Operator) consumerRows(bucket string) ([]metadata.ConsumerStatus, error) {
	if bucket == "" {
		return o.Registry.FeedStatus()
	}
	return o.Registry.BucketFeedStatus(bucket)
}

// blocksWrites reports whether c is a reason why its bucket refuses writes.
func (o *Operator) blocksWrites(ctx context.Context, c metadata.ConsumerStatus) bool {
	if !c.FeedFull || c.Kind != metadata.ConsumerNotification || c.BacklogEntries == 0 {
		return false
	}
	t, err := o.Registry.RecentTarget(ctx, c.Target)
	return err != nil || t.OnFull == metadata.OnFullBlock
}

func describeConsumer(c metadata.ConsumerStatus, blocks bool, now time.Time) admin.FeedConsumer {
	d := admin.FeedConsumer{
		Bucket: c.Bucket, BucketDeleted: !c.Deleted.IsZero(), Target: c.Target, Kind: admin.FeedNotification,
		Backlog: c.BacklogEntries + c.Retries, BacklogBytes: c.BacklogBytes, Failed: c.Failed,
		Lost: c.Lost, LostUnacknowledged: c.Lost - c.LostSeen, LastError: c.Error, LastScan: c.Scan.Finished,
	}
	if c.Kind == metadata.ConsumerReplication {
		d.Kind = admin.FeedReplication
	}
	if !c.Oldest.IsZero() {
		d.LagSeconds = max(now.Sub(c.Oldest), time.Millisecond).Round(time.Millisecond).Seconds() // 0 means that nothing waits
	}
	switch {
	case c.Paused:
		d.State = admin.FeedPaused
	case c.Receipt.Diverged:
		d.State = admin.FeedDiverged
	case blocks:
		d.State = admin.FeedBlocking
	case c.Waiting && c.Kind == metadata.ConsumerReplication:
		d.State = admin.FeedWaiting
	case c.Error != "" || c.Failed > 0:
		d.State = admin.FeedFailing
	case c.Scan.Running:
		d.State = admin.FeedScanning
	case d.Backlog > 0:
		d.State = admin.FeedDelivering
	default:
		d.State = admin.FeedIdle
	}
	return d
}

// FeedFailures returns up to limit keys of a bucket that replication has failed to copy.
func (o *Operator) FeedFailures(ctx context.Context, bucket string, limit int) (l admin.FeedFailures, err error) {
	if _, err := o.Registry.Bucket(ctx, bucket); err != nil {
		return l, namingBucket(err, bucket)
	}
	consumers, err := o.Registry.BucketConsumers(bucket)
	if err != nil {
		return l, err
	}
	for _, c := range consumers {
		rows, err := o.Registry.Retries(c.ConsumerID, "", 2*admin.MaxFeedFailures) // so many include more failures than that, if there are more
		if err != nil {
			return l, err
		}
		for _, r := range rows {
			if r.Error == "" {
				continue // a long transfer
			}
			if l.Truncated = len(l.Failures) == limit; l.Truncated {
				return l, nil
			}
			l.Failures = append(l.Failures, admin.FeedFailure{Target: c.Target, Key: r.Key, Since: r.Since, Error: r.Error})
		}
	}
	return l, nil
}

// ResumeFeed resumes the paused consumers of a bucket, or of all buckets for "".
func (o *Operator) ResumeFeed(ctx context.Context, bucket string) error {
	refused := o.acceptSources(ctx, bucket) // first, while it shows which consumers are paused
	return errors.Join(refused, namingBucket(o.Registry.ResumeFeed(ctx, bucket), bucket))
}

// AcknowledgeLost ends the finding about lost notifications for a bucket, or for all buckets.
func (o *Operator) AcknowledgeLost(ctx context.Context, bucket string) error {
	return namingBucket(o.Registry.ClearLost(ctx, bucket), bucket)
}

func namingBucket(err error, bucket string) error {
	if errors.Is(err, metadata.ErrBucketNotFound) {
		return fmt.Errorf("%w: %.100q", err, bucket)
	}
	return err
}
