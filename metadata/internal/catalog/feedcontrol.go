package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// feedAction is what controlFeeds does to each consumer. The values are part of the log format.
type feedAction uint8

const (
	feedPause feedAction = iota
	feedResume
	feedClearLost
)

// changes reports whether the action has an effect on c.
func (a feedAction) changes(c consumerRow) bool {
	if a == feedClearLost {
		return c.LostSeen != c.Lost
	}
	return c.Paused == (a == feedResume)
}

// controlFeeds changes the consumers of all feeds of a bucket, or of all buckets.
type controlFeeds struct {
	Request layout.RequestID
	Bucket  string // "" for all
	Action  feedAction
}

func (*controlFeeds) kind() commandKind { return kindControlFeeds }
func (x *controlFeeds) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	codec.Uint(c, &x.Action, feedClearLost)
}

func (x *controlFeeds) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return Result{}, m.controlFeeds(x.Bucket, x.Action) })
}

func (m *Machine) controlFeeds(bucket string, action feedAction) error {
	consumers, err := readConsumers(m.batch, feedsPrefix(rowConsumer, bucket))
	for i := 0; i < len(consumers) && err == nil; i++ {
		switch c := &consumers[i]; {
		case !action.changes(*c):
		case action == feedClearLost:
			c.LostSeen = c.Lost
			err = m.putConsumer(c)
		default:
			if c.Paused = action == feedPause; !c.Paused && c.Kind == ConsumerReplication {
				c.Scan.catchUp(c.Cursor, m.now) // the destination may have changes that the restore undid
			}
			err = m.resetConsumer(c)
		}
	}
	return err
}

// rescan starts a catch-up scan for each replication consumer, after changes that have no entries.
func (b *bucketState) rescan() error {
	consumers, err := readConsumers(b.m.batch, b.feedRef().key(rowConsumer))
	for i := range consumers {
		if c := &consumers[i]; c.Kind == ConsumerReplication {
			c.Scan.catchUp(0, b.m.now) // imported versions have no Changed
			err = errors.Join(err, b.m.resetConsumer(c))
		}
	}
	return err
}

// controlFeeds proposes nothing if no consumer would change, so it works at every cluster version.
func (r *Catalog) controlFeeds(ctx context.Context, bucket string, action feedAction) error {
	due, err := query(ctx, r, func(rows pebble.Reader) (bool, error) {
		consumers, err := readConsumers(rows, feedsPrefix(rowConsumer, bucket))
		if err == nil && len(consumers) == 0 && bucket != "" {
			err = find(rows, bucketKey(bucket), nil, ErrBucketNotFound)
		}
		return slices.ContainsFunc(consumers, action.changes), err
	})
	if err != nil || !due {
		return err
	}
	return r.do(ctx, &controlFeeds{layout.NewRequestID(), bucket, action})
}

// PauseFeeds pauses all consumers, as a registry restore does. Replication would otherwise delete
// from the destination what the restored registry lacks.
func (r *Catalog) PauseFeeds(ctx context.Context) error { return r.controlFeeds(ctx, "", feedPause) }

// ResumeFeed resumes the paused consumers of a bucket, or of all buckets for "". Replication
// starts with a catch-up scan.
func (r *Catalog) ResumeFeed(ctx context.Context, bucket string) error {
	return r.controlFeeds(ctx, bucket, feedResume)
}

// ClearLost sets LostSeen to Lost for the consumers of a bucket, or of all buckets for "".
func (r *Catalog) ClearLost(ctx context.Context, bucket string) error {
	return r.controlFeeds(ctx, bucket, feedClearLost)
}
