// Package feed runs the consumers of the buckets' change feeds on the registry leader: it delivers
// notifications, drives replication and keeps the feeds within their limits. All lasting state is
// in the registry, so a new leader continues from the stored cursors and may repeat a delivery.
package feed

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/target"
)

// ErrRejected marks an error that is about one message or key, while the receiver works.
var ErrRejected = target.ErrRejected

// ErrSkipped is what Sync returns if it had nothing to do and did not contact the destination. It
// is not a failure, but unlike a success it does not end a back-off.
var ErrSkipped = errors.New("no rule applies to the key")

// ErrPostponed marks the refusals of a Guard. They are not failures.
var ErrPostponed = errors.New("the destination keeps the object until it has the object's new key")

// Kinds of operator events.
const (
	EventBlocked  = "feed-blocked"  // a full feed closes its bucket to writes, or reopens it
	EventRejected = "feed-rejected" // notifications that the receiver kept rejecting were dropped
)

// Notifier delivers notifications. It is never called twice at once for one key of a consumer.
type Notifier interface {
	// Notify sends the messages that the consumer's rules ask for. sent is false if no rule
	// matched. It must return soon after ctx ends.
	Notify(ctx context.Context, c metadata.Consumer, e metadata.FeedEntry) (sent bool, err error)
}

// Syncer replicates keys. It is never called twice at once for one key of a consumer. Its methods
// must return soon after ctx ends.
type Syncer interface {
	// Sync makes the destination match the key's present state. It may take hours.
	Sync(ctx context.Context, c metadata.Consumer, key string) error

	// Compare checks one page of keys after c.Scan.After. It returns those that need a Sync, and
	// the key up to which it has checked.
	Compare(ctx context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error)
}
