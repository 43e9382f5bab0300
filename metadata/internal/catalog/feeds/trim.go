package feeds

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// EventFeedOverflow is the kind of event that is recorded when undelivered entries are dropped from a bucket's
// change feed.
const EventFeedOverflow = "feed-overflow"

// deletedFeedLifetime is how long a feed may outlive its bucket.
const deletedFeedLifetime layout.RegistryTime = 24 * 60 * 60 * 1000 // milliseconds

// TrimFeed is the command that deletes the feed entries that every consumer has handled. A consumer delivers the
// feed to one notification or replication target. Entries are identified by increasing change numbers, and a
// consumer's cursor is the number of the last entry that it has handled. The command is idempotent.
type TrimFeed struct {
	Feed    objects.FeedRef
	Through uint64 // entries up to this change number are deleted even if they were not delivered
}

func (*TrimFeed) CommandKind() txn.Kind { return txn.KindTrimFeed }
func (x *TrimFeed) Code(c *codec.Coder) {
	x.Feed.Code(c)
	c.Uint(&x.Through)
}

func (x *TrimFeed) Apply(m *objects.Machine) (txn.Result, error) {
	var feed objects.FeedRow
	if found, err := m.Get(x.Feed.Key(txn.RowFeed), feed.Code); err != nil || !found {
		return txn.Result{}, err
	}
	return txn.Result{}, trim(m, x.Feed, &feed, min(x.Through, feed.Head))
}

// trim deletes the entries that every consumer has handled. It also deletes all entries whose change number is at
// most `through`, even if they were not delivered. If the bucket was deleted, trim removes the whole feed once
// everything is delivered or the feed has expired.
func trim(m *objects.Machine, ref objects.FeedRef, feed *objects.FeedRow, through uint64) error {
	consumers, err := ReadConsumers(m.Batch, ref.Key(txn.RowConsumer))
	expired := feed.Expires != 0 && feed.Expires <= m.Meta.Time
	why := "the feed reached its size limit"
	if expired {
		through, why = feed.Head, "the bucket was deleted 24 hours ago"
	}
	for i := 0; i < len(consumers) && err == nil; i++ {
		err = skipEntries(m, &consumers[i], feed, through, why)
	}
	if err != nil {
		return err
	}
	passed := lowestCursor(consumers, feed)
	drained := passed == feed.Head && !slices.ContainsFunc(consumers, func(c ConsumerRow) bool { return c.Retries.Count > 0 })
	if expired || drained && feed.Expires != 0 {
		for i := range consumers {
			err = errors.Join(err, removeConsumer(m, &consumers[i]))
		}
		return errors.Join(err, removeFeed(m, ref, feed), m.Delete(ref.Key(txn.RowHistory)))
	}
	next, err := feed.EntryAfter(m.Batch, ref, passed)
	err = errors.Join(err, deleteEntries(m, ref, feed, passed))
	feed.Trimmed, feed.Start = passed, next.Offset
	return errors.Join(err, m.Put(ref.Key(txn.RowFeed), feed.Code))
}

func lowestCursor(consumers []ConsumerRow, feed *objects.FeedRow) uint64 {
	lowest := feed.Head
	for i := range consumers {
		lowest = min(lowest, consumers[i].Cursor)
	}
	return lowest
}

// deleteEntries deletes the entries whose change number is at most `through`. The range starts where the previous
// trim ended, because overlapping Pebble range tombstones make reads expensive.
func deleteEntries(m *objects.Machine, ref objects.FeedRef, feed *objects.FeedRow, through uint64) error {
	if through <= feed.Trimmed {
		return nil
	}
	return deleteRange(m, ref.EntryKey(feed.Trimmed+1), ref.EntryKey(through+1))
}

// skipEntries moves a consumer's cursor forward to the change number `through`, skipping undelivered entries. A
// notification consumer counts those entries as lost. A replication consumer starts a catch-up scan, which
// compares the bucket with the destination.
//
// skipEntries also records an EventFeedOverflow for the operator. To avoid repeating the event, it records none if
// the consumer already has losses that the operator has not acknowledged, or is already in a catch-up scan.
func skipEntries(m *objects.Machine, c *ConsumerRow, feed *objects.FeedRow, through uint64, why string) error {
	if c.Cursor >= through {
		return nil
	}
	first, err := feed.EntryAfter(m.Batch, c.FeedRef(), c.Cursor)
	kept, err2 := feed.EntryAfter(m.Batch, c.FeedRef(), through)
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	skipped, firstLoss := kept.Offset.Entries-first.Offset.Entries, false
	switch {
	case skipped == 0:
	case c.Kind == objects.ConsumerReplication:
		firstLoss = !c.Scan.CatchUp
		c.Scan.BeginCatchUp(c.Cursor, first.Time)
	default:
		firstLoss = c.Lost == c.LostSeen
		c.Lost += uint64(skipped)
	}
	if firstLoss {
		result := "their notifications are lost"
		if c.Kind == objects.ConsumerReplication {
			result = "replication must compare both buckets to catch up"
		}
		err = m.Note(topology.Event{Kind: EventFeedOverflow, At: m.Now, Reason: fmt.Sprintf(
			"bucket %q: dropped %d changes that were not delivered to target %q, because %s; %s", c.Bucket, skipped, c.Target, why, result)})
	}
	c.Cursor = through
	return errors.Join(err, resetConsumer(m, c))
}

// OrphanFeed records in a bucket's feed that the bucket is being deleted. The feed remains until all its entries
// are delivered, but no longer than deletedFeedLifetime.
func OrphanFeed(b *objects.BucketState) error {
	if b.Feed == 0 {
		return nil
	}
	feed, err := objects.ReadFeed(b.M.Batch, b.FeedRef())
	if err != nil {
		return err
	}
	feed.Deleted, feed.Expires = txn.Later(b.M.Now, feed.Time), b.M.Meta.Time+deletedFeedLifetime
	return errors.Join(retireSeq(b.M, feed.Head), trim(b.M, b.FeedRef(), &feed, 0))
}

// TrimFeed deletes the entries that every consumer has handled. Unless keepBytes is negative, it also drops the
// oldest undelivered entries until the feed takes at most keepBytes, but never an entry with a change number above
// notAfter. See skipEntries for the effect on consumers.
//
// TrimFeed removes the feed of a deleted bucket once everything is delivered, or after 24 hours. For a bucket that
// exists, it proposes no command if there is nothing to delete.
func (r *Catalog) TrimFeed(ctx context.Context, bucket string, id objects.FeedID, keepBytes int64, notAfter uint64) error {
	x := &TrimFeed{Feed: objects.FeedRef{Bucket: bucket, ID: id}}
	due, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (bool, error) {
		var feed objects.FeedRow
		if found, err := txn.GetRow(rows, x.Feed.Key(txn.RowFeed), feed.Code); err != nil || !found {
			return false, err
		}
		consumers, err := ReadConsumers(rows, x.Feed.Key(txn.RowConsumer))
		if err == nil {
			x.Through, err = feed.Excess(rows, x.Feed, keepBytes)
		}
		// a rename writes two entries, a copy to the new key and a delete of the old key; if the first is dropped,
		// drop the second too
		if err == nil {
			x.Through, err = feed.EndOfMove(rows, x.Feed, x.Through)
		}
		x.Through = min(x.Through, notAfter)
		return feed.Expires != 0 || max(x.Through, lowestCursor(consumers, &feed)) > feed.Trimmed, err
	})
	if err != nil || !due {
		return err
	}
	return r.db.Do(ctx, x)
}

// SetFeedFull is the command that blocks or unblocks writes to a bucket whose feed has reached its size limit.
type SetFeedFull struct {
	Request layout.RequestID
	Bucket  string
	Full    bool
}

func (*SetFeedFull) CommandKind() txn.Kind { return txn.KindSetFeedFull }
func (x *SetFeedFull) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.Bool(&x.Full)
}

func (x *SetFeedFull) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, r, err := m.OpenBucket(x.Bucket)
		if access.Refused(r, err) || b.Feed == 0 || b.FeedFull == x.Full {
			return r, err
		}
		b.FeedFull = x.Full
		return txn.Result{}, b.SaveBucket()
	})
}

// SetFeedFull makes writes and deletes in a bucket fail with ErrFeedFull, or allows them again. It
// does nothing if the bucket has no feed.
func (r *Catalog) SetFeedFull(ctx context.Context, bucket string, full bool) error {
	return r.db.Do(ctx, &SetFeedFull{layout.NewRequestID(), bucket, full})
}
