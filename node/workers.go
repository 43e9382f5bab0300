package node

import (
	"context"
	"fmt"
	"sync"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/cluster/former"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/rollback"
	"github.com/partstore/partstore/node/peer/calls"
)

// workers runs the long-lived goroutines of a node, each of which is called a worker. If a worker returns an
// error, all workers are canceled. A worker that returns nil does not affect the others.
type workers struct {
	ctx     context.Context
	fail    func(error) // cancels ctx
	running sync.WaitGroup
}

// spawn calls run in a new goroutine. If run fails, name becomes the prefix of its error.
func (w *workers) spawn(name string, run func(context.Context) error) {
	w.running.Go(func() {
		if err := run(w.ctx); err != nil && w.ctx.Err() == nil {
			w.fail(fmt.Errorf("%s: %w", name, err))
		}
	})
}

// startWorkers starts the background work that needs the registry (the metadata store), and enables the client
// APIs. The node's settings may declare buckets, webhooks or other resources that must exist before clients are
// served. In that case, a worker creates those resources and then enables the client APIs, possibly after
// startWorkers has returned.
func (c *core) startWorkers(ctx context.Context, w *workers) error {
	w.spawn("registry", c.member.RunRegistry)
	w.spawn("cluster settings", c.follower.Run)
	w.spawn("view", c.view.Run)
	w.spawn("avoidance", c.view.Avoid.Run)
	w.spawn("avoidance", c.view.AvoidReads.Run)
	w.spawn("stores", c.driveManager.Watch)
	w.spawn("drive pace", c.driveManager.WatchPace)
	w.spawn("drive sizes", c.driveManager.WatchSizes)
	w.spawn("membership", c.member.Join)
	w.spawn("diverged registries", c.member.KeepDiverged)
	w.spawn("readmission", c.member.RejoinIfRemoved)
	w.spawn("peers", func(ctx context.Context) error { return c.member.KeepPeers(ctx, c.status.DrivesOf) })
	w.spawn("clock", func(ctx context.Context) error { return c.clock.Watch(ctx, c.clocks()) })
	w.spawn("keys", c.keys.Run)
	w.spawn("old keys", c.eraseOldKeys)
	w.spawn("KMS keys", c.kms.Run)
	w.spawn("KMS keys of replicas", func(ctx context.Context) error { return c.kms.WatchReplicas(ctx, c.registry) })
	w.spawn("count parts", c.census.Run)
	w.spawn("growth", c.status.WatchGrowth)
	w.spawn("rebuild wait", c.rebuildWait.Run)
	c.startLeaderWork(w)
	c.background.Start(w.spawn)
	w.spawn("drives", c.driveManager.Run)
	if c.backups != nil {
		w.spawn("backups", c.backups.Run)
		w.spawn("backup for an upgrade", func(ctx context.Context) error {
			return c.backups.KeepWhileHeld(ctx, func() bool { return c.dir.Identity().Held })
		})
	}
	w.spawn("backup copies", func(ctx context.Context) error {
		return c.driveManager.KeepBackupCopies(ctx, c.backups, c.cfg.SealingKeys)
	})
	w.spawn("events", func(ctx context.Context) error { return c.events.Run(ctx, c.registry) })
	w.spawn("bucket logs", c.bucketLog.Run)
	w.spawn("greeting", c.greet)
	w.spawn("default encryption", c.clusterConfig.KeepEncryption)

	// If the registry was just recovered from its mirror (a copy on another drive), it may lack the most recent
	// object locks, and would allow the deletion of object versions that should be locked. After such a recovery,
	// HoldVersions blocks the deletion of all versions in buckets with object lock, until an operator allows it
	// again. HoldVersions must run before any worker that deletes versions.
	if err := c.holds.HoldVersions(ctx, c.registry); err != nil {
		return fmt.Errorf("hold the versions in buckets with object lock: %w", err)
	}
	runLifecycle := c.lifecycle.Run
	if c.takeover != nil { // MinIO may have removed a rule since the last start
		runLifecycle = c.onceServing(runLifecycle)
	}
	w.spawn("lifecycle", runLifecycle)
	idle := &object.IdleUploads{Lifecycle: c.lifecycle, Registry: c.registry, LiveMaxIdle: c.pace.maxUploadIdle, Receiving: c.anyReceiving}
	w.spawn("idle uploads", idle.Run)
	w.spawn("carrier", c.onceServing(c.carrier.Run))
	w.spawn("change feed", c.onceServing(c.runFeeds))
	w.spawn("replication check", c.watchDefaultEncryption)
	w.spawn("notification rules", c.removeStoredURLs)
	if c.takeover != nil {
		w.spawn("MinIO volume", func(ctx context.Context) error { return c.runTakeover(ctx, w) })
		return nil
	}
	w.spawn("migration", c.onceServing(c.migrator.Run))
	if c.configured.Empty() {
		c.serveClients()
	} else {
		w.spawn("buckets", func(ctx context.Context) error { return c.configured.Run(ctx, c.serveClients) })
	}
	return nil
}

// startLeaderWork starts the workers that manage the cluster. They run on every node, but act only while the node
// is the Raft leader.
func (c *core) startLeaderWork(w *workers) {
	restores := &rollback.Worker{Registry: c.registry, Leads: c.registry.Leads, Ring: c.ring, Logger: c.log.With("component", "bucket-restore")}
	retirer := &former.Retirer{
		Registry: c.registry, Logger: c.log, Candidates: c.view.FormerMembers, Nodes: c.status.Nodes, Responds: c.status.Responds,
		CheckNotRestoring: c.gate.CheckNotRestoring, AllReadable: c.planner.AllReadable, RecordChange: c.events.RecordChange,
	}
	w.spawn("former identities", retirer.Run)
	w.spawn("version", c.upgrade.Run)
	w.spawn("groups", c.keeper.CreateFirst)
	w.spawn("end groups", c.keeper.RetireOld)
	w.spawn("scheme", c.keeper.FollowDrives)
	w.spawn("controller", c.keeper.NewController().Run)
	w.spawn("bucket restore", restores.Run)
	w.spawn("findings", c.status.WatchFindings)
	w.spawn("usage", c.status.WatchUsage)
}

// onceServing wraps run so that run starts only when the client APIs are enabled. By then, the buckets and
// webhooks from the settings exist.
func (c *core) onceServing(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for !c.servers.ServesClients() {
			if tick.Sleep(ctx, calls.StartRetry) != nil {
				return nil
			}
		}
		return run(ctx)
	}
}
