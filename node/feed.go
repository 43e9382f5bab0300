package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/partstore/partstore/metadata"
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
	var budget hourlyQuota // clients cause these events, and must not push others out of the registry
	w := &feed.Worker{
		Registry: n.registry, Notifier: n.newNotifier(), Open: n.newSyncer().Open, Started: n.started, Leads: n.Leading,
		Limits:   n.manager.FeedLimits,
		Interval: n.cfg.FeedInterval, ScanInterval: n.cfg.ReplicationScanInterval,
		Now: n.clusterTime, Logger: n.log.With("component", "feed"),
		Event: func(kind, reason string) {
			if budget.take() {
				n.tellEventAs(slog.LevelWarn, metadata.Event{Kind: kind, Reason: reason})
			}
		},
	}
	return w.Run(ctx)
}
