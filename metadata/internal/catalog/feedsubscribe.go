package catalog

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// SubscriptionForm begins a notification, replication, mirror or logging document that takes
// effect. It needs Version7. Documents from earlier releases lack it, and stay inactive.
const SubscriptionForm = 8

// MaxSubscriptions limits the targets of one bucket setting.
const MaxSubscriptions = 16

// subscribedSettings has the setting that defines the consumers of each kind.
var subscribedSettings = [...]Setting{ConsumerNotification: SettingNotification, ConsumerReplication: SettingReplication}

// subscribe stores a setting together with its consumers.
type subscribe struct {
	Request       layout.RequestID
	Bucket        string
	Kind          ConsumerKind
	Document      []byte
	Subscriptions []Subscription
	Replaces      [sha256.Size]byte // since Version8: if set, the digest that the stored document must have
}

func (*subscribe) kind() commandKind { return kindSubscribe }
func (x *subscribe) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	codec.Uint(c, &x.Kind, ConsumerReplication)
	c.Bytes(&x.Document, MaxSettingSize)
	codec.List(c, &x.Subscriptions, MaxSubscriptions, func(s *Subscription, c *codec.Coder) {
		c.String(&s.Target, maxNameSize)
		c.Bytes(&s.Rules, MaxSettingSize)
	})
	codeEnd(c, &x.Replaces, func(digest *[sha256.Size]byte, c *codec.Coder) {
		needs(c, Version8)
		c.Fixed(digest[:])
	})
}

func (x *subscribe) valid() bool {
	for i, s := range x.Subscriptions {
		if s.Target == "" || strings.IndexByte(s.Target, 0) >= 0 || subscribes(x.Subscriptions[:i], s.Target) {
			return false
		}
	}
	return x.Kind != 0 && (len(x.Subscriptions) == 0 || len(x.Document) > 0)
}

func subscribes(list []Subscription, target string) bool {
	return slices.ContainsFunc(list, func(s Subscription) bool { return s.Target == target })
}

func (x *subscribe) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return x.store(m) })
}

func (x *subscribe) store(m *Machine) (Result, error) {
	if !x.valid() {
		return refuse(ErrInvalid), nil
	}
	b, r, err := m.openBucket(x.Bucket)
	if refused(r, err) {
		return r, err
	}
	if x.Replaces != ([sha256.Size]byte{}) {
		var stored []byte
		if _, err := m.get(settingKey(x.Bucket, subscribedSettings[x.Kind]), codeSetting(&stored)); err != nil || sha256.Sum256(stored) != x.Replaces {
			return refuse(ErrConsumerChanged), err
		}
	}
	if b.Feed != 0 || len(x.Subscriptions) > 0 {
		if r, err := x.replaceConsumers(b); refused(r, err) {
			return r, err
		}
	}
	return Result{}, m.putSetting(x.Bucket, subscribedSettings[x.Kind], x.Document)
}

// replaceConsumers also starts the feed for the first consumer, and removes it with the last one.
func (x *subscribe) replaceConsumers(b *bucketState) (Result, error) {
	m := b.m
	old, err := readConsumers(m.batch, b.feedRef().key(rowConsumer))
	if err != nil || slices.ContainsFunc(old, func(c consumerRow) bool { return c.Kind != x.Kind && subscribes(x.Subscriptions, c.Target) }) {
		return refuse(ErrInvalid), err
	}
	if b.Feed == 0 {
		if err := b.startFeed(); err != nil {
			return Result{}, err
		}
	}
	feed, err := readFeed(m.batch, b.feedRef())
	if err != nil {
		return Result{}, err
	}
	left := len(x.Subscriptions)
	for i := range old {
		if c := &old[i]; c.Kind != x.Kind {
			left++
		} else if !subscribes(x.Subscriptions, c.Target) {
			err = errors.Join(err, m.removeConsumer(c))
		}
	}
	for _, s := range x.Subscriptions {
		err = errors.Join(err, x.setConsumer(b, s, &feed))
	}
	if x.Kind == ConsumerReplication {
		b.Replicated = len(x.Subscriptions) > 0
	} else if len(x.Subscriptions) == 0 {
		b.FeedFull = false // only notifications block
	}
	if left == 0 {
		err = errors.Join(err, m.removeFeed(b.feedRef(), &feed))
		b.Feed, b.FeedFull = 0, false
	}
	return Result{}, errors.Join(err, b.saveBucket())
}

// setConsumer adds a consumer at the head of the feed, or changes its rules.
func (x *subscribe) setConsumer(b *bucketState, s Subscription, feed *feedRow) error {
	m := b.m
	c := consumerRow{Consumer: Consumer{ConsumerID: ConsumerID{b.Name, b.Feed, s.Target}, Kind: x.Kind, Cursor: feed.Head}}
	found, err := m.get(c.key(rowConsumer), c.code)
	if err = errors.Join(err, c.readRules(m.batch)); err != nil || found && bytes.Equal(c.Rules, s.Rules) {
		return err
	}
	if c.Kind == ConsumerReplication {
		c.Scan.catchUp(0, m.now)
	}
	return errors.Join(m.resetConsumer(&c), m.put(c.key(rowRules), codeSetting(&s.Rules)))
}

// lastFeedSeqKey is the row with the highest change number of any feed that has lost its bucket.
// New feeds start above it, so the numbers of a re-created bucket rise even if clocks are wrong.
func lastFeedSeqKey() []byte { return []byte{rowFeed} }

func (m *Machine) retireSeq(seq uint64) error {
	var last uint64
	if _, err := m.get(lastFeedSeqKey(), codeSeq(&last)); err != nil || last >= seq {
		return err
	}
	return m.put(lastFeedSeqKey(), codeSeq(&seq))
}

// startFeed gives the bucket an empty feed, and change numbers if it has none yet. The ID is
// derived from the bucket, because a replica stays bound to it when the consumers change.
func (b *bucketState) startFeed() error {
	var last uint64
	if _, err := b.m.get(lastFeedSeqKey(), codeSeq(&last)); err != nil {
		return err
	}
	b.Seq = max(b.Seq, last, firstSeq, uint64(max(0, b.m.now.UnixMicro())))
	id, err := digest16(b.codeBare)
	if err != nil {
		return err
	}
	for b.Feed = FeedID(binary.BigEndian.Uint64(id[:])); ; b.Feed++ {
		taken, err := b.m.has(b.feedRef().key(rowFeed))
		if err != nil {
			return err
		}
		if !taken && b.Feed != 0 {
			feed := feedRow{Owner: b.Owner, Trimmed: b.Seq, Head: b.Seq, Time: b.now()}
			return b.m.put(b.feedRef().key(rowFeed), feed.code)
		}
	}
}

// removeFeed deletes a feed whose consumers have been removed.
func (m *Machine) removeFeed(ref feedRef, feed *feedRow) error {
	return errors.Join(m.retireSeq(feed.Head), m.deleteEntries(ref, feed, feed.Head), m.delete(ref.key(rowFeed)))
}

// Subscribe stores a bucket's notification or replication setting, or deletes it if the document is
// empty, and replaces the consumers of that kind in the same step.
//
// A consumer that stays keeps its cursor and backlog, and a new one starts at the head. A
// replication consumer that is new or has new rules gets a catch-up scan. The targets must be
// distinct, at most MaxSubscriptions, and not in use for the other kind.
func (r *Catalog) Subscribe(ctx context.Context, bucket string, kind ConsumerKind, document []byte, subs []Subscription) error {
	if len(document) == 0 && len(subs) == 0 && kind != 0 && kind <= ConsumerReplication && !r.replica.Knows(Version7) {
		return r.ChangeSetting(ctx, bucket, subscribedSettings[kind], nil) // deleting works at every version
	}
	err := r.do(ctx, &subscribe{Request: layout.NewRequestID(), Bucket: bucket, Kind: kind, Document: document, Subscriptions: subs})
	if err == nil {
		_ = r.replica.Sync(ctx) // as in ConfigureBucket
	}
	return err
}

// Resubscribe is Subscribe on condition that the stored document is still was. Otherwise it returns
// ErrConsumerChanged. It needs Version8.
func (r *Catalog) Resubscribe(ctx context.Context, bucket string, kind ConsumerKind, was, document []byte, subs []Subscription) error {
	return r.do(ctx, &subscribe{layout.NewRequestID(), bucket, kind, document, subs, sha256.Sum256(was)})
}
