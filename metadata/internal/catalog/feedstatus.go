package catalog

import (
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// ConsumerStatus says how far a consumer is behind.
type ConsumerStatus struct {
	Consumer
	Head           uint64 // the change number of the feed's last entry
	BacklogEntries int64  // above the cursor
	BacklogBytes   int64
	Retries        int64 // keys that are set aside
	Failed         int64 // those of them with an Error

	// Oldest is the time of the oldest change that is not delivered, including those that a Retry or
	// a catch-up scan covers. It is zero if there is none.
	Oldest time.Time

	FeedBytes int64 // of all stored entries of the feed, including delivered ones
	FeedFull  bool
	Waiting   bool // the bucket is being migrated or restored

	Versioning VersioningState // of the bucket
}

// FeedStatus returns the status of every consumer in this node's copy, which may lag. It reads a
// few rows for each consumer, whatever its backlog is.
func (r *Catalog) FeedStatus() (all []ConsumerStatus, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) (err error) {
		all, err = feedStatus(rows)
		return err
	})
	return all, err
}

func feedStatus(rows pebble.Reader) ([]ConsumerStatus, error) {
	consumers, err := readConsumers(rows, []byte{rowConsumer})
	all := make([]ConsumerStatus, len(consumers))
	for i := 0; i < len(consumers) && err == nil; i++ {
		all[i], err = consumers[i].status(rows)
	}
	return all, err
}

func (x *consumerRow) status(rows pebble.Reader) (ConsumerStatus, error) {
	feed, err := x.complete(rows)
	if err != nil {
		return ConsumerStatus{}, err
	}
	next, err := feed.entryAfter(rows, x.feedRef(), x.Cursor)
	s := ConsumerStatus{
		Consumer: x.Consumer, Head: feed.Head, Oldest: next.Time, Retries: x.retries.count, Failed: x.retries.failed,
		BacklogEntries: feed.End.Entries - next.offset.Entries, BacklogBytes: feed.End.Bytes - next.offset.Bytes,
		FeedBytes: feed.End.Bytes - feed.Start.Bytes,
	}
	if s.include(x.retries.oldest); x.Scan.CatchUp {
		s.include(x.Scan.Began)
	}
	var b Bucket
	_, err2 := getRow(rows, bucketKey(x.Bucket), b.code)
	if b.Feed == x.Feed {
		s.FeedFull, s.Waiting, s.Versioning = b.FeedFull, b.Migrating || b.Restoring, b.Versioning
	}
	return s, errors.Join(err, err2)
}

// include accounts for an undelivered change, unless its time is zero.
func (s *ConsumerStatus) include(t time.Time) {
	if !t.IsZero() && (s.Oldest.IsZero() || t.Before(s.Oldest)) {
		s.Oldest = t
	}
}

// InactiveSetting is a document that an earlier release stored. It has no effect until it is put again.
type InactiveSetting struct {
	Bucket  string
	Setting Setting
}

// InactiveSettings returns the notification, replication, mirror and logging documents that do not
// begin with SubscriptionForm, from this node's copy.
func (r *Catalog) InactiveSettings() (inactive []InactiveSetting, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		return scan(rows, []byte{rowSetting}, func(key, value []byte) error {
			bucket, name, _ := strings.Cut(string(key[1:]), "\x00")
			s := Setting(name)
			if s != SettingNotification && s != SettingReplication && s != SettingMirror && s != SettingLogging {
				return nil
			}
			var document []byte
			err := codec.Decode(value, codeSetting(&document))
			if len(document) > 0 && document[0] != SubscriptionForm {
				inactive = append(inactive, InactiveSetting{bucket, s})
			}
			return err
		})
	})
	return inactive, err
}
