package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// EventFeedOverflow is the kind of event for undelivered entries that are dropped from a feed.
const EventFeedOverflow = "feed-overflow"

// deletedFeedLifetime is how long a feed may outlive its bucket.
const deletedFeedLifetime layout.RegistryTime = 24 * 60 * 60 * 1000 // milliseconds

// trimFeed deletes the entries that every consumer has passed. A repeat does no harm.
type trimFeed struct {
	Feed    feedRef
	Through uint64 // entries up to this one are deleted even if they were not delivered
}

func (*trimFeed) kind() commandKind { return kindTrimFeed }
func (x *trimFeed) code(c *codec.Coder) {
	x.Feed.code(c)
	c.Uint(&x.Through)
}

func (x *trimFeed) apply(m *Machine) (Result, error) {
	var feed feedRow
	if found, err := m.get(x.Feed.key(rowFeed), feed.code); err != nil || !found {
		return Result{}, err
	}
	return Result{}, m.trim(x.Feed, &feed, min(x.Through, feed.Head))
}

// trim stores the feed, or removes it if its bucket is deleted and it is drained or expired.
func (m *Machine) trim(ref feedRef, feed *feedRow, through uint64) error {
	consumers, err := readConsumers(m.batch, ref.key(rowConsumer))
	expired := feed.Expires != 0 && feed.Expires <= m.meta.time
	why := "the feed reached its size limit"
	if expired {
		through, why = feed.Head, "the bucket was deleted 24 hours ago"
	}
	for i := 0; i < len(consumers) && err == nil; i++ {
		err = m.skipEntries(&consumers[i], feed, through, why)
	}
	if err != nil {
		return err
	}
	passed := lowestCursor(consumers, feed)
	drained := passed == feed.Head && !slices.ContainsFunc(consumers, func(c consumerRow) bool { return c.retries.count > 0 })
	if expired || drained && feed.Expires != 0 {
		for i := range consumers {
			err = errors.Join(err, m.removeConsumer(&consumers[i]))
		}
		return errors.Join(err, m.removeFeed(ref, feed), m.delete(ref.key(rowHistory)))
	}
	next, err := feed.entryAfter(m.batch, ref, passed)
	err = errors.Join(err, m.deleteEntries(ref, feed, passed))
	feed.Trimmed, feed.Start = passed, next.offset
	return errors.Join(err, m.put(ref.key(rowFeed), feed.code))
}

func lowestCursor(consumers []consumerRow, feed *feedRow) uint64 {
	lowest := feed.Head
	for i := range consumers {
		lowest = min(lowest, consumers[i].Cursor)
	}
	return lowest
}

// deleteEntries starts at the previous trim. Overlapping range tombstones are expensive to read.
func (m *Machine) deleteEntries(ref feedRef, feed *feedRow, through uint64) error {
	if through <= feed.Trimmed {
		return nil
	}
	return m.deleteRange(ref.entryKey(feed.Trimmed+1), ref.entryKey(through+1))
}

// skipEntries moves a consumer past entries that it has not delivered. Notifications are lost, and
// replication falls back to a scan. Only the start of such a period is recorded as an event.
func (m *Machine) skipEntries(c *consumerRow, feed *feedRow, through uint64, why string) error {
	if c.Cursor >= through {
		return nil
	}
	first, err := feed.entryAfter(m.batch, c.feedRef(), c.Cursor)
	kept, err2 := feed.entryAfter(m.batch, c.feedRef(), through)
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	skipped, news := kept.offset.Entries-first.offset.Entries, false
	switch {
	case skipped == 0:
	case c.Kind == ConsumerReplication:
		news = !c.Scan.CatchUp
		c.Scan.catchUp(c.Cursor, first.Time)
	default:
		news = c.Lost == c.LostSeen
		c.Lost += uint64(skipped)
	}
	if news {
		result := "their notifications are lost"
		if c.Kind == ConsumerReplication {
			result = "replication must compare both buckets to catch up"
		}
		err = m.note(Event{Kind: EventFeedOverflow, At: m.now, Reason: fmt.Sprintf(
			"bucket %q: dropped %d changes that were not delivered to target %q, because %s; %s", c.Bucket, skipped, c.Target, why, result)})
	}
	c.Cursor = through
	return errors.Join(err, m.resetConsumer(c))
}

// orphanFeed keeps the feed of a bucket that is being deleted until it is drained.
func (b *bucketState) orphanFeed() error {
	if b.Feed == 0 {
		return nil
	}
	feed, err := readFeed(b.m.batch, b.feedRef())
	if err != nil {
		return err
	}
	feed.Deleted, feed.Expires = later(b.m.now, feed.Time), b.m.meta.time+deletedFeedLifetime
	return errors.Join(b.m.retireSeq(feed.Head), b.m.trim(b.feedRef(), &feed, 0))
}

// excess returns the lowest change number above which the entries take at most keep bytes. It
// bisects, so it reads at most 64 entries.
func (f *feedRow) excess(rows pebble.Reader, ref feedRef, keep int64) (uint64, error) {
	if keep < 0 || f.End.Bytes-f.Start.Bytes <= keep {
		return 0, nil
	}
	low, high := f.Trimmed, f.Head
	for low < high {
		middle := low + (high-low)/2
		next, err := f.entryAfter(rows, ref, middle)
		if err != nil {
			return 0, err
		}
		if f.End.Bytes-next.offset.Bytes <= keep {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low, nil
}

// TrimFeed deletes the entries that every consumer has passed. Unless keepBytes is negative, it also
// drops the oldest entries until the rest takes at most keepBytes, but none above notAfter. A
// notification consumer counts them as Lost, and a replication consumer gets a catch-up scan.
//
// It removes the feed of a deleted bucket once that is drained, or after 24 hours. It proposes
// nothing if there is nothing to do.
func (r *Catalog) TrimFeed(ctx context.Context, bucket string, id FeedID, keepBytes int64, notAfter uint64) error {
	x := &trimFeed{Feed: feedRef{bucket, id}}
	due, err := query(ctx, r, func(rows pebble.Reader) (bool, error) {
		var feed feedRow
		if found, err := getRow(rows, x.Feed.key(rowFeed), feed.code); err != nil || !found {
			return false, err
		}
		consumers, err := readConsumers(rows, x.Feed.key(rowConsumer))
		if err == nil {
			x.Through, err = feed.excess(rows, x.Feed, keepBytes)
		}
		x.Through = min(x.Through, notAfter)
		return feed.Expires != 0 || max(x.Through, lowestCursor(consumers, &feed)) > feed.Trimmed, err
	})
	if err != nil || !due {
		return err
	}
	return r.do(ctx, x)
}

// setFeedFull closes or reopens a bucket for writes.
type setFeedFull struct {
	Request layout.RequestID
	Bucket  string
	Full    bool
}

func (*setFeedFull) kind() commandKind { return kindSetFeedFull }
func (x *setFeedFull) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.Bool(&x.Full)
}

func (x *setFeedFull) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, r, err := m.openBucket(x.Bucket)
		if refused(r, err) || b.Feed == 0 || b.FeedFull == x.Full {
			return r, err
		}
		b.FeedFull = x.Full
		return Result{}, b.saveBucket()
	})
}

// SetFeedFull makes writes and deletes in a bucket fail with ErrFeedFull, or allows them again. It
// does nothing if the bucket has no feed.
func (r *Catalog) SetFeedFull(ctx context.Context, bucket string, full bool) error {
	return r.do(ctx, &setFeedFull{layout.NewRequestID(), bucket, full})
}
