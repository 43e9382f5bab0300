package feed

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// Limits bound the feeds, in bytes.
type Limits struct{ Bucket, Total int64 }

// level returns the size that no feed may exceed. If the total is too large, the largest feeds
// shrink first.
func (l Limits) level(sizes []int64) int64 {
	slices.Sort(sizes)
	left := l.Total
	for i, size := range sizes {
		if share := left / int64(len(sizes)-i); min(size, l.Bucket) > share {
			return share
		}
		left -= min(size, l.Bucket)
	}
	return l.Bucket
}

// relaxed returns the limits down to which a full feed shrinks, so that it is not full again at once.
func (l Limits) relaxed() Limits { return Limits{l.Bucket - l.Bucket/8, l.Total - l.Total/8} }

const (
	// maxRoutineTrims keeps the trims of delivered entries from delaying the next check.
	maxRoutineTrims = 64
	// deletedFeedLifetime is when the registry drops the backlog of a deleted bucket.
	deletedFeedLifetime = 24 * time.Hour
)

// feedState summarizes the consumers of one feed.
type feedState struct {
	consumers []metadata.ConsumerStatus
	stored    int64 // bytes of all entries
	backlog   int64 // bytes that some consumer still needs
	retries   int64
}

type feedKey struct {
	bucket string
	id     metadata.FeedID
}

func groupByFeed(all []metadata.ConsumerStatus) map[feedKey]*feedState {
	feeds := map[feedKey]*feedState{}
	for _, s := range all {
		id := feedKey{s.Bucket, s.Feed}
		f := feeds[id]
		if f == nil {
			f = &feedState{stored: s.FeedBytes}
			feeds[id] = f
		}
		f.consumers, f.backlog, f.retries = append(f.consumers, s), max(f.backlog, s.BacklogBytes), f.retries+s.Retries
	}
	return feeds
}

// Exceeding returns the consumers whose backlog the limits would cut, or for whose sake they would refuse writes, and
// the size to which such a backlog shrinks.
func (l Limits) Exceeding(all []metadata.ConsumerStatus) (over []metadata.ConsumerStatus, keptBytes int64) {
	feeds := groupByFeed(all)
	var backlogs []int64
	for _, f := range feeds {
		backlogs = append(backlogs, f.backlog)
	}
	high, low := l.level(backlogs), l.relaxed().level(backlogs)
	for _, s := range all {
		if feeds[feedKey{s.Bucket, s.Feed}].backlog > high && s.BacklogBytes > low {
			over = append(over, s)
		}
	}
	return over, low
}

// keeper trims the feeds and applies the limits.
type keeper struct {
	*Worker
	limits Limits                // those of the current or last check
	trimAt map[feedKey]time.Time // of the feeds that have something to trim
}

func (k *keeper) run(ctx context.Context, r *roster) {
	var feeds map[feedKey]*feedState
	var checked uint64
	for pending := false; ctx.Err() == nil; _ = tick.Sleep(ctx, tick.Left(k.Interval)) {
		if limits := k.LiveLimits.Or(k.Limits).Get(); limits != k.limits {
			k.limits, pending = limits, true
		}
		if all, version := r.statusesAfter(checked); version != checked {
			feeds, checked, pending = groupByFeed(all), version, true
		}
		if pending && k.Leads() {
			pending = k.check(ctx, feeds)
		}
	}
}

// check reports whether it must run again even if no feed changes.
func (k *keeper) check(ctx context.Context, feeds map[feedKey]*feedState) (pending bool) {
	var stored, backlogs []int64
	for _, f := range feeds {
		stored, backlogs = append(stored, f.stored), append(backlogs, f.backlog)
	}
	maxStored, high, low := k.limits.level(stored), k.limits.level(backlogs), k.limits.relaxed().level(backlogs)
	now, trimAt, routine := time.Now(), map[feedKey]time.Time{}, 0
	for id, f := range feeds {
		var err error
		if f.backlog > high || f.consumers[0].FeedFull {
			pending, err = true, k.overflow(ctx, id, f, high, low)
		}
		deleted := f.consumers[0].Deleted
		ended := !deleted.IsZero() && (f.backlog+f.retries == 0 || k.Now().Sub(deleted) >= deletedFeedLifetime)
		if pending = pending || !deleted.IsZero(); ended || f.stored > f.backlog {
			pending = true
			at, known := k.trimAt[id]
			if !known {
				at = now.Add(trimEvery * k.Interval)
			}
			due := !now.Before(at) || ended && !known
			if f.stored > max(maxStored, f.backlog) || due && routine < maxRoutineTrims {
				routine++
				at, err = now.Add(trimEvery*k.Interval), errors.Join(err, k.Registry.TrimFeed(ctx, id.bucket, id.id, -1, 0))
			}
			trimAt[id] = at
		}
		if err != nil {
			k.Logger.DebugContext(ctx, "cannot trim a change feed", "bucket", id.bucket, "err", err)
		}
	}
	k.trimAt = trimAt
	return pending
}

// overflow handles a feed that is above the limit or closed to writes. It drops no entry that a
// blocking consumer needs, unless the bucket is deleted: there are no writes left to refuse then.
func (k *keeper) overflow(ctx context.Context, id feedKey, f *feedState, high, low int64) error {
	needed := metadata.ConsumerStatus{Consumer: metadata.Consumer{Cursor: math.MaxUint64}} // the slowest blocking consumer
	for _, s := range f.consumers {
		if s.Kind != metadata.ConsumerNotification || !s.Deleted.IsZero() {
			continue
		}
		t, err := k.Registry.RecentTarget(ctx, s.Target)
		if err != nil && !errors.Is(err, metadata.ErrTargetNotFound) {
			return err
		}
		if t.OnFull == metadata.OnFullBlock && s.Cursor < needed.Cursor {
			needed = s
		}
	}
	if err := k.LiveLimits.Or(k.Limits).Confirm(ctx, k.limits); err != nil {
		return err
	}
	was := f.consumers[0].FeedFull
	if full := needed.BacklogBytes > high || was && needed.BacklogBytes > low; full != was {
		if err := k.Registry.SetFeedFull(ctx, id.bucket, full); err != nil {
			return err
		}
		reason := fmt.Sprintf("bucket %q accepts writes again", id.bucket)
		if full {
			reason = fmt.Sprintf("bucket %q refuses writes until target %q accepts its notifications", id.bucket, needed.Target)
		}
		k.Event(EventBlocked, reason)
	}
	if f.backlog <= max(high, needed.BacklogBytes) {
		return nil
	}
	return k.Registry.TrimFeed(ctx, id.bucket, id.id, low, needed.Cursor)
}
