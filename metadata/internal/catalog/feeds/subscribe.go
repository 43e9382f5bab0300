package feeds

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// SubscriptionForm is the first byte of the stored document of a bucket's notification, replication, mirror or
// logging setting. It needs cluster version 7. Older releases stored such documents without this byte and without
// acting on them, and those documents stay inactive.
const SubscriptionForm = 8

// MaxSubscriptions limits the targets of one bucket setting.
const MaxSubscriptions = objects.MaxSubscriptions

// SubscribedSettings maps each kind of consumer to the bucket setting that defines it.
var SubscribedSettings = [...]objects.Setting{objects.ConsumerNotification: objects.SettingNotification, objects.ConsumerReplication: objects.SettingReplication}

// Subscribe is the command that stores a bucket's notification or replication setting together with its consumers.
// The setting lists subscriptions, each of which names a target and the rules for what to send to it. Each
// subscription gets one consumer, which delivers the bucket's change feed to that target. The entries of a feed
// are numbered by the bucket's change number, which only increases.
type Subscribe struct {
	Request       layout.RequestID
	Bucket        string
	Kind          objects.ConsumerKind
	Document      []byte
	Subscriptions []objects.Subscription
	Replaces      [sha256.Size]byte // if not zero, the SHA-256 hash that the stored document must have; needs Version8
}

func (*Subscribe) CommandKind() txn.Kind { return txn.KindSubscribe }
func (x *Subscribe) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	codec.Uint(c, &x.Kind, objects.ConsumerReplication)
	objects.CodeSetting(&x.Document)(c)
	objects.CodeSubscriptions(c, &x.Subscriptions)
	txn.CodeEnd(c, &x.Replaces, func(digest *[sha256.Size]byte, c *codec.Coder) {
		txn.Needs(c, txn.Version8)
		c.Fixed(digest[:])
	})
}

func (x *Subscribe) valid() bool {
	for i, s := range x.Subscriptions {
		if s.Target == "" || strings.IndexByte(s.Target, 0) >= 0 || Subscribes(x.Subscriptions[:i], s.Target) {
			return false
		}
	}
	return x.Kind != 0 && (len(x.Subscriptions) == 0 || len(x.Document) > 0)
}

func Subscribes(list []objects.Subscription, target string) bool {
	return slices.ContainsFunc(list, func(s objects.Subscription) bool { return s.Target == target })
}

func (x *Subscribe) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return x.store(m) })
}

func (x *Subscribe) store(m *objects.Machine) (txn.Result, error) {
	if !x.valid() {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	b, r, err := m.OpenBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if x.Replaces != ([sha256.Size]byte{}) {
		var stored []byte
		if _, err := m.Get(objects.SettingKey(x.Bucket, SubscribedSettings[x.Kind]), objects.CodeSetting(&stored)); err != nil || sha256.Sum256(stored) != x.Replaces {
			return txn.Refuse(txn.ErrConsumerChanged), err
		}
	}
	if b.Feed != 0 || len(x.Subscriptions) > 0 {
		if r, err := x.replaceConsumers(b); access.Refused(r, err) {
			return r, err
		}
	}
	return txn.Result{}, m.PutSetting(x.Bucket, SubscribedSettings[x.Kind], x.Document)
}

// replaceConsumers replaces the bucket's consumers of kind x.Kind with those in x.Subscriptions. It creates the
// feed for the first consumer, and removes the feed with the last one.
func (x *Subscribe) replaceConsumers(b *objects.BucketState) (txn.Result, error) {
	m := b.M
	old, err := ReadConsumers(m.Batch, b.FeedRef().Key(txn.RowConsumer))
	if err != nil || slices.ContainsFunc(old, func(c ConsumerRow) bool { return c.Kind != x.Kind && Subscribes(x.Subscriptions, c.Target) }) {
		return txn.Refuse(txn.ErrInvalid), err
	}
	if b.Feed == 0 {
		if err := startFeed(b); err != nil {
			return txn.Result{}, err
		}
	}
	feed, err := objects.ReadFeed(m.Batch, b.FeedRef())
	if err != nil {
		return txn.Result{}, err
	}
	left := len(x.Subscriptions)
	for i := range old {
		if c := &old[i]; c.Kind != x.Kind {
			left++
		} else if !Subscribes(x.Subscriptions, c.Target) {
			err = errors.Join(err, removeConsumer(m, c))
		}
	}
	for _, s := range x.Subscriptions {
		err = errors.Join(err, x.setConsumer(b, s, &feed))
	}
	if x.Kind == objects.ConsumerReplication {
		b.Replicated = len(x.Subscriptions) > 0
	} else if len(x.Subscriptions) == 0 {
		b.FeedFull = false // only a notification consumer can set FeedFull to block writes to the bucket, and none is left
	}
	if left == 0 {
		err = errors.Join(err, removeFeed(m, b.FeedRef(), &feed))
		b.Feed, b.FeedFull = 0, false
	}
	return txn.Result{}, errors.Join(err, b.SaveBucket())
}

// setConsumer adds a consumer that starts after the feed's last entry, or updates the rules of an existing
// consumer.
func (x *Subscribe) setConsumer(b *objects.BucketState, s objects.Subscription, feed *objects.FeedRow) error {
	m := b.M
	c := ConsumerRow{Consumer: objects.Consumer{ConsumerID: objects.ConsumerID{Bucket: b.Name, Feed: b.Feed, Target: s.Target}, Kind: x.Kind, Cursor: feed.Head}}
	found, err := m.Get(c.Key(txn.RowConsumer), c.Code)
	if err = errors.Join(err, c.readRules(m.Batch)); err != nil || found && bytes.Equal(c.Rules, s.Rules) {
		return err
	}
	if c.Kind == objects.ConsumerReplication {
		c.Scan.BeginCatchUp(0, m.Now)
	}
	return errors.Join(resetConsumer(m, &c), m.Put(c.Key(txn.RowRules), objects.CodeSetting(&s.Rules)))
}

// lastFeedSeqKey returns the registry key that stores the highest change number of any feed that was removed or
// whose bucket was deleted. A new feed starts above both that number and the current Unix time in microseconds.
// The stored number ensures that change numbers keep increasing when a bucket is deleted and created again, even
// if clocks are wrong.
func lastFeedSeqKey() []byte { return []byte{txn.RowFeed} }

func retireSeq(m *objects.Machine, seq uint64) error {
	var last uint64
	if _, err := m.Get(lastFeedSeqKey(), objects.CodeSeq(&last)); err != nil || last >= seq {
		return err
	}
	return m.Put(lastFeedSeqKey(), objects.CodeSeq(&seq))
}

// startFeed creates an empty feed for the bucket. It raises the bucket's change number, b.Seq, as described at
// lastFeedSeqKey. The entries of the feed will have numbers above b.Seq.
//
// The feed ID is derived from the bucket's name, owner and creation time, so it stays the same if the feed is
// removed and created again. That is needed because a replica of the bucket in another cluster identifies its
// source by the feed ID.
func startFeed(b *objects.BucketState) error {
	var last uint64
	if _, err := b.M.Get(lastFeedSeqKey(), objects.CodeSeq(&last)); err != nil {
		return err
	}
	b.Seq = max(b.Seq, last, objects.FirstSeq, uint64(max(0, b.M.Now.UnixMicro())))
	id, err := txn.Digest16(b.CodeBare)
	if err != nil {
		return err
	}
	for b.Feed = objects.FeedID(binary.BigEndian.Uint64(id[:])); ; b.Feed++ {
		taken, err := b.M.Has(b.FeedRef().Key(txn.RowFeed))
		if err != nil {
			return err
		}
		if !taken && b.Feed != 0 {
			feed := objects.FeedRow{Owner: b.Owner, Trimmed: b.Seq, Head: b.Seq, Time: b.Now()}
			return b.M.Put(b.FeedRef().Key(txn.RowFeed), feed.Code)
		}
	}
}

// removeFeed deletes a feed whose consumers have been removed.
func removeFeed(m *objects.Machine, ref objects.FeedRef, feed *objects.FeedRow) error {
	return errors.Join(retireSeq(m, feed.Head), deleteEntries(m, ref, feed, feed.Head), m.Delete(ref.Key(txn.RowFeed)))
}

// Subscribe stores a bucket's notification or replication setting, or deletes it if the document is empty. The
// same command replaces the consumers of that kind.
//
// An existing consumer keeps its position and backlog, and a new one starts at the end of the feed. A replication
// consumer that is new or has new rules gets a catch-up scan, which compares the bucket with the destination.
// There can be at most MaxSubscriptions targets. They must be distinct, and not in use by the other kind of
// consumer.
func (r *Catalog) Subscribe(ctx context.Context, bucket string, kind objects.ConsumerKind, document []byte, subs []objects.Subscription) error {
	if len(document) == 0 && len(subs) == 0 && kind != 0 && kind <= objects.ConsumerReplication && !r.db.Replica.Knows(txn.Version7) {
		// the Subscribe command needs cluster version 7, but ChangeSetting can delete the setting at any version
		return r.ChangeSetting(ctx, bucket, SubscribedSettings[kind], nil)
	}
	err := r.db.Do(ctx, &Subscribe{Request: layout.NewRequestID(), Bucket: bucket, Kind: kind, Document: document, Subscriptions: subs})
	if err == nil {
		// wait until this node has applied the change, so that the client's next request does not see the old
		// cached bucket
		_ = r.db.Replica.Sync(ctx)
	}
	return err
}

// Resubscribe is like Subscribe, but returns ErrConsumerChanged unless the stored document equals expected. It
// needs cluster version 8.
func (r *Catalog) Resubscribe(ctx context.Context, bucket string, kind objects.ConsumerKind, expected, document []byte, subs []objects.Subscription) error {
	return r.db.Do(ctx, &Subscribe{layout.NewRequestID(), bucket, kind, document, subs, sha256.Sum256(expected)})
}
