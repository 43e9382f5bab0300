package feeds

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ConsumerRow is the stored form of a consumer, which delivers a bucket's change feed to one notification or
// replication target. A row is one key-value pair in the registry.
//
// Some fields of Consumer are not stored in the value of the consumer's row:
//
//   - ConsumerID is in the row's key.
//   - Owner and Deleted, the bucket's owner and deletion time, are in the feed's row.
//   - Rules, which select the changes to deliver, have their own row, because they are large and rarely change.
type ConsumerRow struct {
	objects.Consumer
	Advanced layout.RequestID // the request ID of the last Advance command, which records the consumer's progress
	Retries  RetrySummary
}

func (x *ConsumerRow) Code(c *codec.Coder) {
	codec.Uint(c, &x.Kind, objects.ConsumerReplication)
	c.Uint(&x.Epoch)
	c.Uint(&x.Cursor)
	c.Bool(&x.Paused)
	c.Uint(&x.Lost)
	c.Uint(&x.LostSeen)
	c.String(&x.Error, objects.MaxFeedError)
	x.Scan.Code(c)
	c.Fixed(x.Advanced[:])
	x.Retries.Code(c)
	txn.CodeEnd(c, &x.Receipt, (*objects.Receipt).Code)
}

// DecodeConsumer decodes a consumer's row. The caller must strip the first byte of the key, which identifies the
// kind of row.
func DecodeConsumer(key, value []byte) (c ConsumerRow, err error) {
	ref, target, err := objects.SplitFeedKey(key)
	c.ConsumerID = objects.ConsumerID{Bucket: ref.Bucket, Feed: ref.ID, Target: string(target)}
	err = cmp.Or(err, codec.Decode(value, c.Code))
	return c, err
}

// ReadConsumers returns the consumers whose row keys start with prefix.
func ReadConsumers(rows pebble.Reader, prefix []byte) (all []ConsumerRow, err error) {
	err = txn.Scan(rows, prefix, func(key, value []byte) error {
		c, err := DecodeConsumer(key[1:], value)
		all = append(all, c)
		return err
	})
	return all, err
}

// complete fills in the fields of x that are stored in other rows, and returns the feed's row.
func (x *ConsumerRow) complete(rows pebble.Reader, withRules bool) (objects.FeedRow, error) {
	feed, err := objects.ReadFeed(rows, x.FeedRef())
	x.Owner, x.Deleted = feed.Owner, feed.Deleted
	if err != nil || !withRules {
		return feed, err
	}
	return feed, x.readRules(rows)
}

func (x *ConsumerRow) readRules(rows pebble.Reader) error {
	_, err := txn.GetRow(rows, x.Key(txn.RowRules), objects.CodeSetting(&x.Rules))
	return err
}

func PutConsumer(m *objects.Machine, c *ConsumerRow) error {
	return m.Put(c.Key(txn.RowConsumer), c.Code)
}

// resetConsumer stores a consumer with a new Epoch. An Advance command must carry the consumer's current epoch, so
// every such command that is in flight then fails. Epochs are never reused, not even for a consumer that is
// removed and added again.
func resetConsumer(m *objects.Machine, c *ConsumerRow) error {
	c.Epoch = m.NextSequence()
	return PutConsumer(m, c)
}

func removeConsumer(m *objects.Machine, c *ConsumerRow) error {
	err := errors.Join(m.Delete(c.Key(txn.RowConsumer)), m.Delete(c.Key(txn.RowRules)))
	if c.Retries.Count == 0 {
		return err
	}
	prefix := c.RetryKey("")
	return errors.Join(err, deleteRange(m, prefix, txn.Successor(prefix)))
}

// FewRows is the largest number of rows that deleteRange deletes one by one. For more rows, it writes a Pebble
// range tombstone. Each range tombstone slows down all reads of the registry until it is compacted, so small
// deletes avoid writing one.
const FewRows = 256

// deleteRange deletes the rows with keys in [from, to). Both keys must start with the same byte, the kind of row.
func deleteRange(m *objects.Machine, from, to []byte) error {
	var keys [][]byte
	err := txn.ScanRange(m.Batch, from, to, func(key, _ []byte) error {
		if keys = append(keys, bytes.Clone(key)); len(keys) > FewRows {
			return txn.ErrStop
		}
		return nil
	})
	if len(keys) > FewRows {
		return errors.Join(err, m.DeleteSpan(from, to))
	}
	for _, key := range keys {
		err = errors.Join(err, m.Delete(key))
	}
	return err
}

// Consumers returns the consumers of all feeds in this node's copy of the registry, which may lag. They are sorted
// by bucket, and include the consumers of deleted buckets. They lack their Rules, which can be large; see WithRules.
func (r *Catalog) Consumers() ([]objects.Consumer, error) {
	return r.consumers([]byte{txn.RowConsumer}, false)
}

// WithRules adds the Rules to a consumer. They are empty if it has been removed.
func (r *Catalog) WithRules(c objects.Consumer) (objects.Consumer, error) {
	row := ConsumerRow{Consumer: c}
	err := r.db.ReadLocal(row.readRules)
	return row.Consumer, err
}

// EpochRules returns the Rules that belong to the Epoch of c, or ErrConsumerChanged if that has ended.
func (r *Catalog) EpochRules(c objects.Consumer) ([]byte, error) {
	row := ConsumerRow{Consumer: c}
	err := r.db.ReadLocal(func(rows pebble.Reader) error {
		if err := row.readRules(rows); err != nil {
			return err
		}
		var now ConsumerRow // read last, because epochs are never used again
		found, err := txn.GetRow(rows, row.Key(txn.RowConsumer), now.Code)
		if err == nil && (!found || now.Epoch != c.Epoch) {
			return txn.ErrConsumerChanged
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return row.Rules, nil
}

// BucketConsumers returns the consumers of a bucket in this node's copy of the registry, which may lag. For a
// bucket without consumers, it costs only one cache lookup.
func (r *Catalog) BucketConsumers(bucket string) ([]objects.Consumer, error) {
	b, err := r.objects.LocalBucketPermissions(bucket)
	if errors.Is(err, txn.ErrBucketNotFound) || err == nil && b.Feed == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return r.consumers(b.FeedRef().Key(txn.RowConsumer), true)
}

func (r *Catalog) consumers(prefix []byte, withRules bool) (all []objects.Consumer, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		found, err := ReadConsumers(rows, prefix)
		for i := 0; i < len(found) && err == nil; i++ {
			_, err = found[i].complete(rows, withRules)
			all = append(all, found[i].Consumer)
		}
		return err
	})
	return all, err
}
