// Package feed runs the consumers of the buckets' change feeds on the registry leader: it delivers
// notifications, drives replication and keeps the feeds within their limits. All lasting state is
// in the registry, so a new leader continues from the stored cursors and may repeat a delivery.
package feed

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// ErrRejected marks an error of a Notifier that is about one message and not about the receiver.
var ErrRejected = errors.New("the receiver rejected the message")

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
