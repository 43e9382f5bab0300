package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/node/feed"
)

// runFeeds delivers the buckets' changes while this node leads.
func (n *Node) runFeeds(ctx context.Context) error {
	for !n.servesClients.Load() { // the consumers read objects through n.objects
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(startRetry):
		}
	}
	return n.newFeedWorker(n.newNotifier(), n.newSyncer()).Run(ctx)
}

func (n *Node) newFeedWorker(notifier feed.Notifier, syncer feed.Syncer) *feed.Worker {
	return &feed.Worker{Notifier: notifier, Syncer: syncer}
}
