package node

import (
	"context"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/replica"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// runFeeds runs the worker that delivers the change feeds while this node is the Raft leader. A change feed is the
// ordered list of a bucket's changes that still have to be sent as notifications or replicated. Each destination
// is a target, which is a named entry in the registry with the URL and credentials of an external server.
func (c *core) runFeeds(ctx context.Context) error {
	w := &feed.Worker{
		Registry: c.registry, Notifier: c.notifications, Open: c.newSyncer().Open, Started: c.started, Leads: c.registry.Leads,
		LiveLimits: c.pace.feedLimits, Memory: c.memory,
		Interval: c.cfg.FeedInterval, LiveScanInterval: c.pace.scanInterval,
		Now: c.clock.Now, Logger: c.log.With("component", "feed"),
		Event: c.events.LimitedWarnings(),
	}
	return w.Run(ctx)
}

// newSyncer returns a Syncer, which copies the objects of a replicated bucket to its destination.
func (c *core) newSyncer() *replicate.Syncer {
	return &replicate.Syncer{
		Registry: c.registry, Consumers: c.registry, Objects: c.objects, Targets: c.targets, Carriers: c.carriers,
		Replicas: &replica.Sender{Objects: c.objects, Registry: c.forClients(), Carriers: c.carriers},
		Event:    c.events.LimitedWarnings(),
	}
}

func (c *core) replicationProgress() *replicate.Progress {
	return &replicate.Progress{Registry: c.registry}
}

// removeStoredURLs converts the webhook URLs that earlier releases stored unencrypted. From cluster version 8 on, it
// replaces those in notification rules with the names of targets. From version 12 on, it encrypts the paths of
// targets. It acts only on the leader. It retries until each conversion has succeeded, and then does nothing until
// the node restarts.
func (c *core) removeStoredURLs(ctx context.Context) error {
	done, sealed := false, c.ring.First() == ""
	return tick.EveryWhileLeading(ctx, c.registry.Leads, 10*c.cfg.FeedInterval, nil, func(ctx context.Context) {
		if !done && c.registry.Knows(metadata.Version8) {
			err := notify.RemoveStoredURLs(ctx, c.registry)
			if done = err == nil; !done {
				c.log.Debug("cannot remove the URLs from notification rules", "err", err)
			}
		}
		if !sealed && c.registry.Knows(metadata.Version12) {
			err := c.targets.SealPaths(ctx, func() bool { return len(c.status.OtherKeyUsers(ctx)) == 0 })
			if sealed = err == nil; !sealed {
				c.log.Debug("cannot encrypt the paths of webhooks", "err", err)
			}
		}
	})
}

// watchDefaultEncryption calls warnOfPlainReplication whenever default_encryption is turned on.
func (c *core) watchDefaultEncryption(ctx context.Context) error {
	for was := false; ; {
		changed := c.settings.Changed()
		on := c.settings.Get().DefaultEncryption
		if on && !was {
			c.warnOfPlainReplication(ctx)
		}
		was = on
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// warnOfPlainReplication logs a warning for each bucket that is replicated to an http:// target. The node runs it
// only if default_encryption is set. With that setting, all new objects are encrypted. Replication sends
// encrypted objects only over HTTPS, so it cannot send any new object to such a target.
func (c *core) warnOfPlainReplication(ctx context.Context) {
	consumers, err := c.plainReplication(ctx)
	for err != nil && tick.Sleep(ctx, calls.StartRetry) == nil {
		consumers, err = c.plainReplication(ctx)
	}
	for _, consumer := range consumers {
		c.log.Warn("new objects will not be replicated, because default_encryption (MINIO_KMS_AUTO_ENCRYPTION) encrypts them and "+
			"the target does not use HTTPS; give the target an https URL", "bucket", consumer.Bucket, "target", consumer.Target)
	}
}

// plainReplication lists the replication to http:// targets.
func (c *core) plainReplication(ctx context.Context) (found []metadata.Consumer, _ error) {
	targets, err := c.registry.Targets(ctx)
	if err != nil {
		return nil, err
	}
	consumers, err := c.registry.Consumers()
	for _, consumer := range consumers {
		plain := func(t metadata.Target) bool { return t.Name == consumer.Target && strings.HasPrefix(t.URL, "http://") }
		if consumer.Kind == metadata.ConsumerReplication && consumer.Deleted.IsZero() && slices.ContainsFunc(targets, plain) {
			found = append(found, consumer)
		}
	}
	return found, err
}
