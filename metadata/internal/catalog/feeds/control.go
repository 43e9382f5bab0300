package feeds

import (
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A consumer delivers a bucket's change feed to one notification or replication target. Sometimes the bucket and
// its replication destination can differ in ways that the feed does not list. The replication consumer then runs a
// catch-up scan, which compares the bucket with the destination. This file lets operators and other commands
// pause, resume and restart consumers.

// feedAction is what ControlFeeds does to each consumer. The values are part of the log format.
type feedAction uint8

const (
	FeedPause feedAction = iota
	FeedResume
	feedClearLost
)

// changes reports whether the action would modify c.
func (a feedAction) changes(c ConsumerRow) bool {
	if a == feedClearLost {
		return c.LostSeen != c.Lost
	}
	return c.Paused == (a == FeedResume)
}

// ControlFeeds is the command that pauses or resumes consumers, or acknowledges the changes that they failed to
// deliver.
type ControlFeeds struct {
	Request layout.RequestID
	Bucket  string // empty for all buckets
	Action  feedAction
}

func (*ControlFeeds) CommandKind() txn.Kind { return txn.KindControlFeeds }
func (x *ControlFeeds) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	codec.Uint(c, &x.Action, feedClearLost)
}

func (x *ControlFeeds) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return txn.Result{}, ControlAll(m, x.Bucket, x.Action) })
}

func ControlAll(m *objects.Machine, bucket string, action feedAction) error {
	consumers, err := ReadConsumers(m.Batch, objects.FeedsPrefix(txn.RowConsumer, bucket))
	for i := 0; i < len(consumers) && err == nil; i++ {
		switch c := &consumers[i]; {
		case !action.changes(*c):
		case action == feedClearLost:
			c.LostSeen = c.Lost
			err = PutConsumer(m, c)
		default:
			if c.Paused = action == FeedPause; !c.Paused && c.Kind == objects.ConsumerReplication {
				// A resumed replication consumer needs a catch-up scan. If it was paused because the registry was
				// restored from a backup, the destination may have changes that this registry lacks.
				c.Scan.BeginCatchUp(c.Cursor, m.Now)
			}
			err = resetConsumer(m, c)
		}
	}
	return err
}

// Rescan starts a catch-up scan for each replication consumer of a bucket. The scan is needed after changes that
// wrote no feed entries, such as the objects that a migration imports.
func Rescan(b *objects.BucketState) error {
	consumers, err := ReadConsumers(b.M.Batch, b.FeedRef().Key(txn.RowConsumer))
	for i := range consumers {
		if c := &consumers[i]; c.Kind == objects.ConsumerReplication {
			// the argument 0 makes the scan compare every version, including imported versions, which have no
			// change number
			c.Scan.BeginCatchUp(0, b.M.Now)
			err = errors.Join(err, resetConsumer(b.M, c))
		}
	}
	return err
}

// controlFeeds applies an action to the consumers of a bucket, or of all buckets if bucket is empty. It proposes
// no command if no consumer would change, so it also succeeds at cluster versions that predate feeds.
func (r *Catalog) controlFeeds(ctx context.Context, bucket string, action feedAction) error {
	due, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (bool, error) {
		consumers, err := ReadConsumers(rows, objects.FeedsPrefix(txn.RowConsumer, bucket))
		if err == nil && len(consumers) == 0 && bucket != "" {
			err = txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound)
		}
		return slices.ContainsFunc(consumers, action.changes), err
	})
	if err != nil || !due {
		return err
	}
	return r.db.Do(ctx, &ControlFeeds{layout.NewRequestID(), bucket, action})
}

// PauseFeeds pauses all consumers. Restoring the registry from a backup does the same. If replication kept running
// after a restore, it would delete from the destination any objects that were written after the backup.
func (r *Catalog) PauseFeeds(ctx context.Context) error { return r.controlFeeds(ctx, "", FeedPause) }

// ResumeFeed resumes the paused consumers of a bucket, or of all buckets if bucket is empty. Replication consumers
// start with a catch-up scan.
func (r *Catalog) ResumeFeed(ctx context.Context, bucket string) error {
	return r.controlFeeds(ctx, bucket, FeedResume)
}

// ClearLost acknowledges the changes that consumers failed to deliver. Each consumer counts such changes in Lost,
// and the acknowledged ones in LostSeen, so ClearLost sets LostSeen to Lost. It applies to the consumers of a
// bucket, or of all buckets if bucket is empty.
func (r *Catalog) ClearLost(ctx context.Context, bucket string) error {
	return r.controlFeeds(ctx, bucket, feedClearLost)
}

// RestartConsumer is the command that gives a replication consumer a new epoch number. The goroutine that runs the
// consumer notices the change, drops its work in progress and starts again.
type RestartConsumer struct {
	Request layout.RequestID
	ID      objects.ConsumerID
	// if not nil, replaces the consumer's receipt and starts a catch-up scan of all keys; see Catalog.Rescan
	Receipt *objects.Receipt
}

func (*RestartConsumer) CommandKind() txn.Kind { return txn.KindRestartConsumer }
func (x *RestartConsumer) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.ID.Code(c)
	txn.CodePointer(c, &x.Receipt, (*objects.Receipt).Code)
}

func (x *RestartConsumer) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version8, x.Request, func() (txn.Result, error) {
		c := ConsumerRow{Consumer: objects.Consumer{ConsumerID: x.ID}}
		if found, err := m.Get(c.Key(txn.RowConsumer), c.Code); err != nil || !found || c.Kind != objects.ConsumerReplication {
			return txn.Refuse(txn.ErrConsumerChanged), err
		}
		feed, err := objects.ReadFeed(m.Batch, c.FeedRef())
		if err != nil {
			return txn.Result{}, err
		}
		if x.Receipt != nil {
			if c.Receipt = *x.Receipt; feed.Expires == 0 { // Expires is set only for the feed of a deleted bucket, which cannot be scanned
				c.Scan.BeginCatchUp(0, m.Now)
			}
		}
		return txn.Result{}, resetConsumer(m, &c)
	})
}

// Rescan replaces the receipt of a replication consumer, and starts a catch-up scan of all keys. The receipt
// identifies the destination and records what the destination has confirmed.
func (r *Catalog) Rescan(ctx context.Context, id objects.ConsumerID, receipt objects.Receipt) error {
	return r.db.Do(ctx, &RestartConsumer{layout.NewRequestID(), id, &receipt})
}

// RetryNow makes a replication consumer immediately retry the object keys that it failed to replicate. It does
// nothing below cluster version 8.
func (r *Catalog) RetryNow(ctx context.Context, id objects.ConsumerID) error {
	if !r.db.Replica.Knows(txn.Version8) {
		return nil
	}
	return r.db.Do(ctx, &RestartConsumer{Request: layout.NewRequestID(), ID: id})
}
