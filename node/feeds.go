package node

import (
	"context"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/replica"
	"github.com/partstore/partstore/node/replicate"
)

// runFeeds delivers the buckets' changes while this node leads.
func (c *core) runFeeds(ctx context.Context) error {
	w := &feed.Worker{
		Registry: c.registry, Notifier: c.notifications, Open: c.newSyncer().Open, Started: c.started, Leads: c.registry.Leads,
		Limits: c.manager.FeedLimits, Memory: c.memory,
		Interval: c.cfg.FeedInterval, ScanInterval: c.cfg.ReplicationScanInterval,
		Now: c.clock.Now, Logger: c.log.With("component", "feed"),
		Event: c.events.LimitedWarnings(),
	}
	return w.Run(ctx)
}

func (c *core) newSyncer() *replicate.Syncer {
	return &replicate.Syncer{
		Registry: c.registry, Consumers: c.registry, Objects: c.objects, Targets: c.targets,
		Replicas: &replica.Sender{Objects: c.objects, Registry: c.forClients()},
		Event:    c.events.LimitedWarnings(),
	}
}

func (c *core) replicationProgress() *replicate.Progress {
	return &replicate.Progress{Registry: c.registry}
}

// removeStoredURLs cleans the notification rules of earlier releases, once in each run of a leader.
func (c *core) removeStoredURLs(ctx context.Context) error {
	done := false
	return tick.EveryWhileLeading(ctx, c.registry.Leads, 10*c.cfg.FeedInterval, nil, func(ctx context.Context) {
		if !done && c.registry.Knows(metadata.Version8) {
			err := notify.RemoveStoredURLs(ctx, c.registry)
			if done = err == nil; !done {
				c.log.Debug("cannot remove the URLs from notification rules", "err", err)
			}
		}
	})
}

// warnOfPlainReplication names the replications that default_encryption stops: encrypted objects
// are sent only over HTTPS.
func (c *core) warnOfPlainReplication(ctx context.Context) error {
	targets, err := c.registry.Targets(ctx)
	for err != nil && tick.Sleep(ctx, calls.StartRetry) == nil {
		targets, err = c.registry.Targets(ctx)
	}
	consumers, _ := c.registry.Consumers() // the replication itself reports each object that fails
	for _, consumer := range consumers {
		plain := func(t metadata.Target) bool { return t.Name == consumer.Target && strings.HasPrefix(t.URL, "http://") }
		if consumer.Kind == metadata.ConsumerReplication && consumer.Deleted.IsZero() && slices.ContainsFunc(targets, plain) {
			c.log.Warn("new objects will not be replicated, because default_encryption (MINIO_KMS_AUTO_ENCRYPTION) encrypts them and the target does not use HTTPS; "+
				"give the target an https URL", "bucket", consumer.Bucket, "target", consumer.Target)
		}
	}
	return nil
}
