package feeds

import (
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ConsumerStatus reports how far a consumer is behind. A consumer delivers a bucket's change feed to one
// notification or replication target.
type ConsumerStatus struct {
	objects.Consumer
	Head           uint64 // the sequence number of the last change in the feed
	BacklogEntries int64  // entries that the consumer has not handled yet
	BacklogBytes   int64
	Retries        int64 // object keys that were deferred for a later attempt
	Failed         int64 // deferred keys whose last attempt failed

	// Oldest is the time of the oldest undelivered change, or zero if there is none. A change also counts as
	// undelivered while it waits for a retry, or for a catch-up scan that compares the bucket with the
	// destination.
	Oldest time.Time

	FeedBytes int64 // size of all stored entries of the feed, including delivered ones
	FeedFull  bool
	Waiting   bool // the bucket is being migrated or restored, so a replication consumer must wait

	Versioning objects.VersioningState // the bucket's versioning state
}

// FeedStatus returns the status of every consumer in this node's copy of the registry, which may lag. Its cost for
// each consumer does not depend on the size of the backlog. The consumers lack their Rules; see WithRules.
func (r *Catalog) FeedStatus() (all []ConsumerStatus, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		all, err = FeedStatus(rows)
		return err
	})
	return all, err
}

// BucketFeedStatus is FeedStatus for the buckets that have or had the given name, or for all if it is "".
func (r *Catalog) BucketFeedStatus(bucket string) (all []ConsumerStatus, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		all, err = bucketFeedStatus(rows, bucket)
		return err
	})
	return all, err
}

func FeedStatus(rows pebble.Reader) ([]ConsumerStatus, error) {
	return bucketFeedStatus(rows, txn.AllBuckets)
}

func bucketFeedStatus(rows pebble.Reader, bucket string) ([]ConsumerStatus, error) {
	consumers, err := ReadConsumers(rows, objects.FeedsPrefix(txn.RowConsumer, bucket))
	all := make([]ConsumerStatus, len(consumers))
	for i := 0; i < len(consumers) && err == nil; i++ {
		all[i], err = consumers[i].status(rows)
	}
	return all, err
}

func (x *ConsumerRow) status(rows pebble.Reader) (ConsumerStatus, error) {
	feed, err := x.complete(rows, false)
	if err != nil {
		return ConsumerStatus{}, err
	}
	next, err := feed.EntryAfter(rows, x.FeedRef(), x.Cursor)
	s := ConsumerStatus{
		Consumer: x.Consumer, Head: feed.Head, Oldest: next.Time, Retries: x.Retries.Count, Failed: x.Retries.Failed,
		BacklogEntries: feed.End.Entries - next.Offset.Entries, BacklogBytes: feed.End.Bytes - next.Offset.Bytes,
		FeedBytes: feed.End.Bytes - feed.Start.Bytes,
	}
	if s.Include(x.Retries.Oldest); x.Scan.CatchUp {
		s.Include(x.Scan.Began)
	}
	var b objects.Bucket
	_, err2 := txn.GetRow(rows, txn.BucketKey(x.Bucket), b.Code)
	if b.Feed == x.Feed {
		s.FeedFull, s.Waiting, s.Versioning = b.FeedFull, b.Migrating || b.Restoring, b.Versioning
	}
	return s, errors.Join(err, err2)
}

// Include lowers s.Oldest to t, the time of an undelivered change, if t is earlier. It ignores a zero t.
func (s *ConsumerStatus) Include(t time.Time) {
	if !t.IsZero() && (s.Oldest.IsZero() || t.Before(s.Oldest)) {
		s.Oldest = t
	}
}

// InactiveSetting identifies a bucket setting that was stored by an older release, which accepted the setting but
// did not implement it. The setting has no effect until a client stores it again.
type InactiveSetting struct {
	Bucket  string
	Setting objects.Setting
}

// InactiveSettings returns the notification, replication, mirror and logging settings that are inactive. It reads
// this node's copy of the registry. A setting is inactive if its document does not begin with the byte
// SubscriptionForm, because releases that implement these settings always write that byte.
//
// The bucket setting "mirror" names a web server from which missing objects are fetched. It is unrelated to the
// mirror of a data directory.
func (r *Catalog) InactiveSettings() (inactive []InactiveSetting, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		return txn.Scan(rows, []byte{txn.RowSetting}, func(key, value []byte) error {
			bucket, name, _ := strings.Cut(string(key[1:]), "\x00")
			s := objects.Setting(name)
			if s != objects.SettingNotification && s != objects.SettingReplication && s != objects.SettingMirror && s != objects.SettingLogging {
				return nil
			}
			c := codec.Coder{Buf: value, Decoding: true}
			document := c.Take(c.Count(0, objects.MaxRulesSize)) // without a copy
			if len(document) > 0 && document[0] != SubscriptionForm {
				inactive = append(inactive, InactiveSetting{bucket, s})
			}
			return c.Err
		})
	})
	return inactive, err
}
