package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/control"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/replica"
	"github.com/partstore/partstore/node/replicate"
	"github.com/partstore/partstore/node/rollback"
)

// startWorkers starts the background work of a node whose registry is open.
func (n *Node) startWorkers(ctx context.Context, serve func(string, func(context.Context) error)) error {
	serve("registry", n.runRegistry)
	serve("view", n.watchView)
	serve("avoidance", n.avoid.Run)
	serve("avoidance", n.avoidReads.Run)
	serve("stores", n.watchStores)
	serve("drive sizes", n.watchDriveSizes)
	serve("membership", n.keepMembership)
	serve("clock", n.clock.watch)
	serve("keys", n.watchKeys)
	serve("version", n.raiseVersion)
	serve("groups", n.makeGroups)
	serve("end groups", n.endGroups)
	serve("count parts", n.countParts)
	serve("growth", n.watchGrowth)
	serve("scheme", n.followStores)
	serve("controller", n.newController().Run)
	n.lifecycle.Registry, n.lifecycle.Awaited = n.registry, n.replicationProgress().Awaited
	n.lifecycle.Held = n.restoreHeld
	restores := &rollback.Worker{Registry: n.registry, Leads: n.Leading, Ring: n.ring, Logger: n.log.With("component", "bucket-restore")}
	serve("bucket restore", restores.Run)
	serve("peers", n.keepPeers)
	serve("garbage", n.garbage.Run)
	serve("schedule", n.saveTasks)
	serve("lost parts", n.lostParts.Run)
	serve("drive audit", n.walker.Run)
	serve("drives", n.runDrives)
	serve("read-repair", func(ctx context.Context) error { return n.met.Run(ctx, n.sendWord) })
	serve("read-repair", func(ctx context.Context) error { return n.suspects.Run(ctx, n.mend) })
	if n.backups != nil {
		serve("backups", n.backups.Run)
	}
	serve("events", n.recordEvents)
	serve("findings", n.watchFindings)
	serve("usage", n.watchUsage)
	serve("bucket logs", n.bucketLog.Run)
	serve("greeting", n.greet)
	if err := n.holdVersions(ctx); err != nil { // before anything that deletes versions
		return fmt.Errorf("hold the versions in buckets with object lock: %w", err)
	}
	serve("lifecycle", n.lifecycle.Run)
	if n.cfg.MaxUploadIdle > 0 {
		idle := &object.IdleUploads{Lifecycle: &n.lifecycle, Registry: n.registry, MaxIdle: n.cfg.MaxUploadIdle, Receiving: n.anyReceiving}
		serve("idle uploads", idle.Run)
	}
	serve("migration", n.runMigrations)
	serve("change feed", n.runFeeds)
	if n.cfg.DefaultEncryption {
		serve("replication check", n.warnOfPlainReplication)
	}
	serve("notification rules", n.removeStoredURLs)
	if len(n.cfg.Buckets)+len(n.cfg.Webhooks)+len(n.cfg.RemovedWebhooks) > 0 || n.cfg.Provision != nil {
		serve("buckets", n.provideBuckets)
	} else {
		n.serveClients()
	}
	return nil
}

// every calls do at intervals, until ctx ends or do fails.
func every(ctx context.Context, interval time.Duration, do func() error) (err error) {
	for err == nil && tick.Sleep(ctx, tick.Left(interval)) == nil {
		err = do()
	}
	return err
}

// everyOnLeader calls pass at the end of each interval in which this node leads, until ctx ends.
// It calls reset, unless that is nil, whenever the node stops leading.
func (n *Node) everyOnLeader(ctx context.Context, interval time.Duration, reset func(), pass func(context.Context)) error {
	_ = tick.Sleep(ctx, tick.Left(interval)) // the node is still starting; WhileLeading checks ctx
	tick.WhileLeading(ctx, interval, n.Leading, func(ctx context.Context) {
		for err := ctx.Err(); err == nil && n.Leading(); err = tick.Sleep(ctx, tick.Left(interval)) {
			pass(ctx)
		}
		if reset != nil {
			reset()
		}
	})
	return nil
}

// newController decides which stores count, and who holds the slots of the others.
func (n *Node) newController() *control.Controller {
	return control.New(control.Config{
		Registry: n.registry, Leads: n.Leading,
		Ask: func(ctx context.Context, node layout.NodeID) (control.Report, error) {
			s, err := n.statusOf(ctx, node)
			r := control.Report{Fenced: s.Fenced, Missing: s.Missing, Free: map[layout.StoreID]int64{}, Starting: len(s.Stores) == 0 && s.FreeBytes == 0}
			r.Spaces = s.spaces()
			for _, x := range s.Stores {
				if r.Free[x.ID] = x.FreeBytes; x.MissingSeconds > 0 && !slices.Contains(r.Missing, x.ID) { // it vanished while the node ran
					r.Missing = append(r.Missing, x.ID)
				}
			}
			return r, err
		},
		SlotBytes: func(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error) {
			return countSlotBytes(ctx, n.registry.PartTallies, t)
		},
		Split:   n.registry.SplitGroups,
		Gossips: func(node layout.NodeID) bool { _, there := n.gossip.Member(node); return there },
		View:    n.currentView,
		Grace:   n.cfg.OutGrace, Pace: controlPace, Moves: layout.LeastMoves, Rebalance: n.cfg.Rebalance == "on",
		Logger: n.log.With("component", "controller"),
	})
}

// countSlotBytes returns what the chunks in each slot take up now.
func countSlotBytes(ctx context.Context, count plan.PartCounter, t metadata.Topology) (layout.SlotBytes, error) {
	tallies, err := count(ctx)
	return layout.Footprints(t.Groups, tallies), err
}

// controlPace is the time between two decisions of the controller.
const controlPace = 20 * time.Millisecond

// runFeeds delivers the buckets' changes while this node leads.
func (n *Node) runFeeds(ctx context.Context) error {
	for !n.servesClients.Load() { // the consumers read objects through n.objects
		if tick.Sleep(ctx, startRetry) != nil {
			return nil
		}
	}
	w := &feed.Worker{
		Registry: n.registry, Notifier: n.notifications, Open: n.newSyncer().Open, Started: n.started, Leads: n.Leading,
		Limits: n.manager.FeedLimits, Memory: n.memory,
		Interval: n.cfg.FeedInterval, ScanInterval: n.cfg.ReplicationScanInterval,
		Now: n.clusterTime, Logger: n.log.With("component", "feed"),
		Event: n.limitedWarnings(),
	}
	return w.Run(ctx)
}

// newSyncer must not be called before the node serves clients.
func (n *Node) newSyncer() *replicate.Syncer {
	return &replicate.Syncer{
		Registry: n.registry, Consumers: n.registry, Objects: n.objects, Targets: n.targets,
		Replicas: &replica.Sender{Objects: n.objects, Registry: n.forClients()},
		Event:    n.limitedWarnings(),
	}
}

// removeStoredURLs cleans the notification rules of earlier releases, once in each run of a leader.
func (n *Node) removeStoredURLs(ctx context.Context) error {
	done := false
	return n.everyOnLeader(ctx, 10*n.cfg.FeedInterval, nil, func(ctx context.Context) {
		if !done && n.registry.Knows(metadata.Version8) {
			err := notify.RemoveStoredURLs(ctx, n.registry)
			if done = err == nil; !done {
				n.log.Debug("cannot remove the URLs from notification rules", "err", err)
			}
		}
	})
}
