package verify

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// feedCheck is the state with which a rowCheck verifies one change feed. A feed lists a bucket's undelivered
// changes as entries. Each entry is keyed by its change number, which increases with every change of the bucket.
// The feed has one consumer for each destination of notifications or replication. A consumer has a cursor into the
// feed, rules that select the changes to deliver, and a list of object keys whose delivery it will retry.
//
// The rows arrive in this order: feeds, consumers, rules, entries, and retries.
type feedCheck struct {
	objects.FeedRow
	next      objects.FeedOffset // the Offset that the next entry must have if no entry is missing
	consumers map[string]*consumerCheck
}

type consumerCheck struct {
	feeds.ConsumerRow
	hasRules bool
	found    feeds.RetrySummary
}

// feed checks the row of a feed. One row of this kind, with an empty key, is not a feed. It holds the highest
// change number of any feed that was removed or whose bucket was deleted.
func (k *rowCheck) feed(key, value []byte) error {
	if len(key) == 0 {
		return codec.Decode(value, objects.CodeSeq(new(uint64)))
	}
	f := &feedCheck{consumers: map[string]*consumerCheck{}}
	ref, rest, err := objects.SplitFeedKey(key)
	if err = cmp.Or(err, codec.Decode(value, f.Code)); err != nil || len(rest) > 0 {
		return cmp.Or(err, codec.ErrMalformed)
	}
	if k.feeds == nil {
		k.feeds = map[objects.FeedRef]*feedCheck{}
	}
	f.next, k.feeds[ref] = f.Start, f
	return nil
}

// consumer checks the row of a consumer.
func (k *rowCheck) consumer(key, value []byte) error {
	c, err := feeds.DecodeConsumer(key, value)
	if err != nil {
		return err
	}
	f := k.feeds[c.FeedRef()]
	if f == nil {
		k.problem("consumer %q of bucket %q has no feed", c.Target, c.Bucket)
		return nil
	}
	if c.Cursor < f.Trimmed || c.Cursor > f.Head {
		k.problem("the cursor of consumer %q of bucket %q is outside its feed", c.Target, c.Bucket)
	}
	f.consumers[c.Target] = &consumerCheck{ConsumerRow: c}
	return nil
}

// consumerOf returns the consumer to which a row of rules or a retry belongs, given the row's key. If that
// consumer does not exist, consumerOf reports a problem and returns nil.
func (k *rowCheck) consumerOf(key []byte) (*consumerCheck, error) {
	ref, rest, err := objects.SplitFeedKey(key)
	target, _, _ := bytes.Cut(rest, []byte{0})
	if f := k.feeds[ref]; f != nil && f.consumers[string(target)] != nil {
		return f.consumers[string(target)], err
	}
	k.problem("bucket %q has rules or retries for consumer %q, which does not exist", ref.Bucket, target)
	return nil, err
}

// rules checks the row with a consumer's rules.
func (k *rowCheck) rules(key, value []byte) error {
	c, err := k.consumerOf(key)
	if c != nil {
		c.hasRules = true
	}
	return cmp.Or(err, codec.Decode(value, objects.CodeSetting(new([]byte))))
}

// retry checks the row of an object key that a consumer will retry.
func (k *rowCheck) retry(key, value []byte) error {
	var r objects.Retry
	c, err := k.consumerOf(key)
	if err = cmp.Or(err, codec.Decode(value, r.Code)); c != nil {
		c.found.Add(&r)
	}
	return err
}

// entry checks a feed entry. An entry's Offset is the number and total size of all entries that were appended to
// the feed before it. If the Offset does not match the end of the previous entry, an entry is missing.
func (k *rowCheck) entry(key, value []byte) error {
	var e objects.EntryRow
	ref, rest, err := objects.SplitFeedKey(key)
	if err = cmp.Or(err, codec.Decode(value, e.Code)); err != nil || len(rest) != 8 {
		return cmp.Or(err, codec.ErrMalformed)
	}
	f, seq := k.feeds[ref], binary.BigEndian.Uint64(rest)
	if f == nil || seq <= f.Trimmed || seq > f.Head {
		k.problem("feed entry %d of bucket %q is outside its feed", seq, ref.Bucket)
		return nil
	}
	if e.Offset != f.next {
		k.problem("the feed of bucket %q lacks entries before entry %d", ref.Bucket, seq)
	}
	f.next = objects.FeedOffset{Entries: e.Offset.Entries + 1, Bytes: e.Offset.Bytes + int64(1+len(key)+len(value))}
	return nil
}

// finishFeeds runs after the last row. It compares each feed with its entries, its consumers and its bucket.
func (k *rowCheck) finishFeeds() {
	replicated := map[objects.FeedRef]bool{}
	for ref, f := range k.feeds {
		switch current := k.versions.buckets[ref.Bucket].Feed == ref.ID; {
		case current == (f.Expires != 0):
			k.problem("bucket %q and its feed disagree on whether the bucket was deleted", ref.Bucket)
		case len(f.consumers) == 0:
			k.problem("the feed of bucket %q has no consumer", ref.Bucket)
		case f.next != f.End:
			k.problem("the feed of bucket %q lacks its last entries", ref.Bucket)
		}
		for target, c := range f.consumers {
			replicated[ref] = replicated[ref] || c.Kind == objects.ConsumerReplication
			if !c.hasRules {
				k.problem("consumer %q of bucket %q has no rules", target, ref.Bucket)
			}
			if stored := c.Retries; stored.Count != c.found.Count || stored.Failed != c.found.Failed || !stored.Oldest.Equal(c.found.Oldest) {
				c.Retries = c.found
				k.derivedProblem(correction{c.Key(txn.RowConsumer), c.Code}, "the retries of consumer %q of bucket %q do not match its counters", target, ref.Bucket)
			}
		}
	}
	for name, b := range k.versions.buckets {
		if (b.Feed != 0 || b.FeedFull) && k.feeds[b.FeedRef()] == nil {
			k.problem("the feed of bucket %q does not exist", name)
		} else if b.Replicated != replicated[b.FeedRef()] {
			k.problem("bucket %q and its consumers disagree on whether it is replicated", name)
		}
	}
}
