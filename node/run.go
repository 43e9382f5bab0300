package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/ops/doctor"
	"github.com/partstore/partstore/node/storage/background"
)

// Run starts the node, and serves requests until ctx is canceled or a component fails. It then shuts the node
// down, closes it, and waits for every goroutine that it started. It returns nil after a clean shutdown.
//
// If the node's copy of the registry (the metadata store) is damaged, the error wraps metadata.ErrDamaged. If that
// copy is stale, for example because it was restored from a VM snapshot, the error wraps metadata.ErrEarlierCopy.
// If the registry's disk failed, the error wraps metadata.ErrDiskFault. After these errors, the caller can open
// the node again; Serve does that automatically.
func (n *Node) Run(ctx context.Context) error {
	// The workers, which are the node's background goroutines, must outlive ctx, because the requests in flight
	// need them during a graceful shutdown.
	working, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	n.mu.Lock()
	n.fail = stop
	n.mu.Unlock()
	w := &workers{ctx: working, fail: stop}

	n.startListening(w)
	registry, err := n.start(ctx, w)
	if err == nil {
		select {
		case <-ctx.Done():
			n.core.Load().drain()
		case err = <-n.reopen:
			n.core.Load().drain()
		case <-working.Done():
			err = context.Cause(working)
		}
	}
	if ctx.Err() != nil {
		// Tell the other nodes that the stop is deliberate. The method drain also tells them, but it is not called
		// if ctx was canceled while the node was still starting.
		n.gossip.AnnounceStop()
		err = nil
	}
	if failed := n.agent.RecordFailure(registry, err); failed != nil {
		err = errors.Join(err, failed)
	}
	stop(nil)
	err = errors.Join(err, n.Close())
	w.running.Wait()
	return err
}

// startListening starts the workers that run even before the node belongs to a cluster, such as the listeners and
// gossip.
func (n *Node) startListening(w *workers) {
	n.log.Info("starting Partstore", slices.Concat([]any{"version", version.String()}, n.servers.LogAttrs(),
		[]any{"peer_tls", n.cfg.peerTLS(), "node_id", n.id, "data_dir", n.cfg.DataDir})...)
	w.spawn("peer listener", func(context.Context) error { return n.peerServer.Serve(n.servers.PeerListener()) })
	n.startRestartWorker(w)
	n.servers.Start(w.spawn)
	if n.delaysClients {
		w.spawn("client ports", n.delayClients)
	}
	if file := n.cfg.AdminTokenFile; file != nil {
		w.spawn("admin token", func(ctx context.Context) error { return file.Watch(ctx, n.log) })
	}
	if n.accessLog != nil {
		w.spawn("access log", func(ctx context.Context) error { return n.accessLog.Run(ctx, n.cfg.AccessLogPath) })
	}
	w.spawn("gossip", n.gossip.Run)
	w.spawn("data directory", n.dir.Watch)
	w.spawn("identity", n.agent.WatchDuplicates)
}

// start bootstraps or joins a cluster if the node has none, opens the drives and the registry, and starts the
// remaining workers. Finally it registers the node in the registry, as the node must at every start. If the
// registry was opened, start returns it even together with an error.
func (n *Node) start(ctx context.Context, w *workers) (*metadata.Raft, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(w.ctx, func() { cancel(context.Cause(w.ctx)) })()

	if n.dir.Identity().Formed {
		w.spawn("formation", n.agent.CheckForeignCluster)
	} else if err := n.agent.FindCluster(ctx); err != nil {
		return nil, err
	}
	if err := n.agent.RefuseOldPeers(ctx); err != nil {
		return nil, err
	}
	w.spawn("other clusters", n.agent.LogForeignClusters)
	n.agent.Opening.Store(true)
	n.dir.LeaveTrace()

	clusterClock := clock.New(n.cfg.Now)
	registry, err := n.openStorage(ctx, clusterClock)
	if err != nil {
		n.agent.Opening.Store(false)
		return registry, n.agent.AwaitRepair(ctx, err, func() { w.spawn("stores", n.drives.Announce) })
	}

	c := n.newCore(registry, clusterClock, w.fail)
	c.activate()
	if err := c.startWorkers(ctx, w); err != nil {
		return registry, err
	}
	if err := c.follower.Await(ctx); err != nil {
		return registry, err
	}
	return registry, c.member.Register(ctx)
}

// openStorage opens the drives and then the registry. If the registry was opened, openStorage returns it even
// together with an error.
//
// If this binary is too old for the formats in the data directory, openStorage opens only the drives and returns
// an error. Other nodes can then still read the chunks on those drives, and the registry is left unchanged for a
// newer binary.
func (n *Node) openStorage(ctx context.Context, clusterClock *clock.Clock) (*metadata.Raft, error) {
	shortfalls := background.Shortfalls{Drives: n.drives}
	id := n.dir.Identity()
	tooOld := id.CheckVersion()
	if err := n.drives.OpenAll(id); err != nil {
		return nil, errors.Join(tooOld, err)
	}
	n.onClose(closeData, n.drives.Close)
	n.onClose(closeData, n.closeEngine)
	if tooOld != nil {
		return nil, tooOld
	}
	registry, err := n.agent.OpenRegistry(ctx, metadata.Config{
		Archive: true, Timeout: n.cfg.RegistryTimeout, HeartbeatTimeout: n.cfg.ElectionTimeout, TrustClock: n.cfg.TrustClock,
		SnapshotEntries: uint64(n.cfg.SnapshotEntries), TrailingEntries: uint64(n.cfg.SnapshotEntries) * 5 / 4,
		CacheBytes: n.cfg.registryCache(doctor.Memory()), Mirrors: n.drives.Mirrors(n.mirrorStalled),
		SteppedDown: func(reason string) { n.events.Record(metadata.EventSteppedDown, layout.DriveID{}, reason) },
		Shortfall:   shortfalls.Notice, SnapshotInstalled: shortfalls.Missed,
		OutGrace: n.pace.outGrace.Get,
		Now:      clusterClock.Now, Busy: n.busy, DriveBusy: n.drives.DataDirBusy, Observe: n.instruments.RegistryObserver(), Logger: n.log,
	}, n.peerServer.RaftListener(), n.drives.FirstDrive())
	if registry != nil {
		n.onClose(closeData, registry.Close)
		if n.cfg.TrustClock && id.Version > metadata.Version1 && id.Version < metadata.Version8 {
			n.log.Warn("trust_clock takes effect only after a finished upgrade; see partctl upgrade status")
		}
	}
	return registry, err
}

// mirrorStalled is called by the registry when the drive that holds its mirror stops responding. (The mirror is a
// second copy of the registry, which a cluster with one voter keeps on another drive.) mirrorStalled makes uploads
// avoid that drive. A call while the registry is still opening is ignored, because there are no uploads yet.
func (n *Node) mirrorStalled(dir string, err error) {
	if c := n.core.Load(); c != nil {
		c.driveManager.MirrorStalled(dir, err)
	}
}

// busyTransfers is the number of concurrent transfers of object data at which a node counts as overloaded. That
// many transfers can use enough CPU or disk time to delay the registry.
const busyTransfers = 24

// busy reports whether the node is overloaded, in which case the registry extends its timeouts. busy counts only
// data transfers, not all requests. When Raft loses its quorum, requests pile up waiting for the registry.
// Counting them would extend the timeouts just when those requests should fail quickly.
//
// A saturated drive counts wherever it is, because the registry of a lightly loaded node waits for the leader's drive.
func (n *Node) busy() bool {
	return n.engine.Writes()+n.peerServer.Transfers() >= busyTransfers || n.calls.Peers.Links().AnyBusy()
}
