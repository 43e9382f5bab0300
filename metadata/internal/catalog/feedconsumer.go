package catalog

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxFeedError limits the error text of a consumer or a Retry, in bytes.
const maxFeedError = 512

// consumerRow is a consumer as it is stored. Its ID is in the key. Owner and Deleted are in the
// rowFeed, and Rules have their own row because they are large and rarely change.
type consumerRow struct {
	Consumer
	advanced layout.RequestID // the last Advance
	retries  retrySummary
}

func (id ConsumerID) key(kind byte) []byte { return append(id.feedRef().key(kind), id.Target...) }

func (id *ConsumerID) code(c *codec.Coder) {
	c.String(&id.Bucket, maxNameSize)
	c.Uint((*uint64)(&id.Feed))
	c.String(&id.Target, maxNameSize)
}

func (x *consumerRow) code(c *codec.Coder) {
	codec.Uint(c, &x.Kind, ConsumerReplication)
	c.Uint(&x.Epoch)
	c.Uint(&x.Cursor)
	c.Bool(&x.Paused)
	c.Uint(&x.Lost)
	c.Uint(&x.LostSeen)
	c.String(&x.Error, maxFeedError)
	x.Scan.code(c)
	c.Fixed(x.advanced[:])
	x.retries.code(c)
	codeEnd(c, &x.Receipt, (*Receipt).code)
}

func (s *Scan) code(c *codec.Coder) {
	c.Bool(&s.Running)
	c.Bool(&s.CatchUp)
	c.Uint(&s.Since)
	c.String(&s.After, maxKeySize)
	c.Time(&s.Began)
	c.Time(&s.Finished)
}

// catchUp restarts the scan, so that it also covers the changes above since. The oldest of them
// happened at began.
func (s *Scan) catchUp(since uint64, began time.Time) {
	if s.CatchUp {
		since, began = min(since, s.Since), earlier(began, s.Began)
	}
	*s = Scan{Running: true, CatchUp: true, Since: since, Began: began, Finished: s.Finished}
}

// decodeConsumer decodes a rowConsumer. The key lacks its first byte.
func decodeConsumer(key, value []byte) (c consumerRow, err error) {
	ref, target, err := splitFeedKey(key)
	c.ConsumerID = ConsumerID{ref.Bucket, ref.ID, string(target)}
	err = cmp.Or(err, codec.Decode(value, c.code))
	return c, err
}

// readConsumers returns the rows of the consumers with a key prefix.
func readConsumers(rows pebble.Reader, prefix []byte) (all []consumerRow, err error) {
	err = scan(rows, prefix, func(key, value []byte) error {
		c, err := decodeConsumer(key[1:], value)
		all = append(all, c)
		return err
	})
	return all, err
}

// complete reads the fields that are stored in other rows, and returns the state of the feed.
func (x *consumerRow) complete(rows pebble.Reader) (feedRow, error) {
	feed, err := readFeed(rows, x.feedRef())
	x.Owner, x.Deleted = feed.Owner, feed.Deleted
	return feed, cmp.Or(err, x.readRules(rows))
}

func (x *consumerRow) readRules(rows pebble.Reader) error {
	_, err := getRow(rows, x.key(rowRules), codeSetting(&x.Rules))
	return err
}

func (m *Machine) putConsumer(c *consumerRow) error { return m.put(c.key(rowConsumer), c.code) }

// resetConsumer stores a consumer with a new Epoch, which makes every pending Advance fail. Epochs
// are never reused, not even for a consumer that is removed and added again.
func (m *Machine) resetConsumer(c *consumerRow) error {
	c.Epoch = m.nextSequence()
	return m.putConsumer(c)
}

func (m *Machine) removeConsumer(c *consumerRow) error {
	err := errors.Join(m.delete(c.key(rowConsumer)), m.delete(c.key(rowRules)))
	if c.retries.count == 0 {
		return err
	}
	prefix := c.retryKey("")
	return errors.Join(err, m.deleteRange(prefix, successor(prefix)))
}

// fewRows is the largest number of rows that deleteRange deletes one by one. Each range tombstone
// slows down all reads of the registry until it is compacted, so small deletes must not leave one.
const fewRows = 256

// deleteRange deletes the rows from one key up to, but not including, another of the same kind.
func (m *Machine) deleteRange(from, to []byte) error {
	var keys [][]byte
	err := scanRange(m.batch, from, to, func(key, _ []byte) error {
		if keys = append(keys, bytes.Clone(key)); len(keys) > fewRows {
			return errStop
		}
		return nil
	})
	if len(keys) > fewRows {
		return errors.Join(err, m.deleteSpan(from, to))
	}
	for _, key := range keys {
		err = errors.Join(err, m.delete(key))
	}
	return err
}

// Consumers returns the consumers of all feeds in this node's copy, which may lag. They are sorted
// by bucket, and include those of deleted buckets.
func (r *Catalog) Consumers() ([]Consumer, error) { return r.consumers([]byte{rowConsumer}) }

// BucketConsumers returns the consumers of a bucket in this node's copy, which may lag. Without
// consumers it costs one cache lookup.
func (r *Catalog) BucketConsumers(bucket string) ([]Consumer, error) {
	b, err := r.LocalBucketRights(bucket)
	if errors.Is(err, ErrBucketNotFound) || err == nil && b.Feed == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return r.consumers(b.feedRef().key(rowConsumer))
}

func (r *Catalog) consumers(prefix []byte) (all []Consumer, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		found, err := readConsumers(rows, prefix)
		for i := 0; i < len(found) && err == nil; i++ {
			_, err = found[i].complete(rows)
			all = append(all, found[i].Consumer)
		}
		return err
	})
	return all, err
}
