package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/doctor"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/target"
)

// openCore opens the stores and the registry of a node that knows its cluster.
func (n *Node) openCore(ctx context.Context) (err error) {
	id := n.formation.identity()
	newer := id.CheckVersion()
	if err := n.openStores(id); err != nil {
		return errors.Join(newer, err)
	}
	close(n.stored)
	n.onClose(closeData, n.engine.Close)
	if newer != nil {
		return newer // with the stores, and with nothing touched in the registry
	}
	cfg := metadata.Config{
		Dir: filepath.Join(n.cfg.DataDir, datadir.RegistryDir), Node: n.id, Generation: id.CurrentGeneration(), Cluster: id.Cluster,
		Peers: peer.Registry{Client: n.registryPeers()}, Existing: true, Archive: true, Pledges: pledges{n},
		Mirrors: n.mirrors(), Timeout: n.cfg.RegistryTimeout, HeartbeatTimeout: n.cfg.ElectionTimeout, Logger: n.log,
		SnapshotEntries: uint64(n.cfg.SnapshotEntries), TrailingEntries: uint64(n.cfg.SnapshotEntries) * 5 / 4,
		CacheBytes: n.cfg.registryCache(doctor.Memory()),
		Observe:    observer(n.metrics.latencies.registry), Displaced: n.displaced, Now: n.clusterTime,
	}
	cfg.TrustClock, cfg.Busy = n.cfg.TrustClock, n.busy
	if err := n.makeRegistry(cfg, n.firstStore()); err != nil {
		return err
	}
	n.registry, err = n.openRegistry(ctx, cfg)
	if err != nil {
		return err
	}
	n.onClose(closeData, n.registry.Close)
	n.iam = &iam.Service{
		Registry: n.registry, Ring: n.ring, RootKeyID: n.cfg.AccessKeyID, RootSecret: n.cfg.SecretAccessKey,
		AllowShortSecrets: n.cfg.AllowShortSecrets, Clock: func() (time.Time, error) { return n.clock.corrected(n.cfg.Now()) },
	}
	n.targets = &target.Directory{Registry: n.registry, Ring: n.ring}
	n.onClose(closeData, func() error { n.targets.Close(); return nil })
	if v := n.registry.Version(); v > id.Version { // it was made of a backup
		if err := n.formation.update(func(id *datadir.Identity) { id.Version = v }); err != nil {
			return err
		}
	}
	if cfg.TrustClock && id.Version > metadata.Version1 && id.Version < metadata.Version8 {
		n.log.Warn("trust_clock takes effect only after a finished upgrade; see partctl upgrade status")
	}
	n.attempts.Now = n.registry.AttemptTime
	n.openRepair()
	n.openNotifications()
	n.openOperator()
	n.backups = n.scheduleBackups(id.Cluster)
	if id.Proposer == n.id && !id.Bootstrapped && id.CurrentGeneration() == 1 {
		if err := n.registry.Bootstrap(firstVoters(id.Promised)); err != nil {
			return fmt.Errorf("bootstrap registry: %w", err)
		}
		if err := n.formation.update(func(id *datadir.Identity) { id.Bootstrapped = true }); err != nil {
			return err
		}
	}
	close(n.opened)
	n.refreshView()
	return nil
}

// saveIdentity makes an identity durable, then announces it.
func (n *Node) saveIdentity(id datadir.Identity) error {
	if err := datadir.Covered(n.cfg.DataDir, n.lock, n.fresh.Load()); err != nil {
		return err
	}
	n.fresh.Store(false)
	if n.secrets != nil {
		if err := datadir.SaveSecrets(n.cfg.DataDir, *n.secrets); err != nil {
			return err
		}
		n.secrets = nil
	}
	if err := datadir.Save(n.cfg.DataDir, id); err != nil {
		return err
	}
	n.mirrorFiles()
	if id.Node != n.id {
		return nil // it is announced when the node is opened again
	}
	return n.gossip.Update(func(self *cluster.Member) { self.Cluster, self.Formed = id.Cluster, id.Formed })
}

// startRetry is the pause between tries of what a starting node needs others for.
const startRetry = 200 * time.Millisecond

// takeIncarnation registers this start of the node and its stores, however long
// that takes, once the node's registry has caught up. Until then the node coordinates no PUT.
func (n *Node) takeIncarnation(ctx context.Context) error {
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: n.id, Name: n.cfg.Name, Zone: n.cfg.Zone}
	for {
		// A node with drives that count has a copy of the registry that does.
		_, err := n.registry.Members(ctx)
		if err == nil && start.Stores == nil { // a repeated request must not change
			start.Stores, err = n.storesToRegister(ctx)
		}
		var inc layout.Incarnation
		if err == nil {
			inc, err = n.registry.StartNode(ctx, start)
		}
		if err == nil {
			n.registered.CompareAndSwap(0, uint32(inc))
			n.attempts.Begin(inc)
			n.log.Info("node registered", "incarnation", inc)
			return nil
		}
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return fmt.Errorf("register node: %w", err)
		}
		if tick.Sleep(ctx, startRetry) != nil {
			return context.Cause(ctx)
		}
	}
}

func (n *Node) callFormation(ctx context.Context, addr string, req formRequest) (formReply, error) {
	ctx, cancel := context.WithTimeout(ctx, formationTimeout)
	defer cancel()
	return callJSON[formRequest, formReply](ctx, req, func(ctx context.Context, b []byte) ([]byte, error) {
		return n.peers.CallAddr(ctx, addr, serviceForm, b)
	})
}

// formationTimeout bounds one formation call.
const formationTimeout = 3 * time.Second

// handleFormation answers other nodes' formRequests.
func (n *Node) handleFormation(ctx context.Context, from layout.NodeID, req formRequest) (formReply, error) {
	switch {
	case req.Node != from:
		return formReply{}, fmt.Errorf("formation request of node %s for %s", from, req.Node)
	case req.Kind == formPromise:
		return n.formation.promise(req)
	case req.Kind == formTwin:
		return formReply{Twin: n.twinReply()}, nil
	case req.Kind == formRelease:
		return n.formation.released(), nil
	case req.Kind == formPledge, req.Kind == formHold:
		err := n.pledge(ctx, req)
		return formReply{Accepted: err == nil}, err
	case req.Kind != formJoin && req.Kind != formOwners:
		return formReply{}, fmt.Errorf("formation request of unknown kind %q", req.Kind)
	case !n.isOpen():
		return formReply{}, nil // not yet
	case req.Kind == formOwners:
		owners, err := n.findOwners(ctx, req.Drives)
		return formReply{Owners: owners}, err
	case req.Name != "":
		return n.judgeName(ctx, req.Name, req.Node)
	case req.New:
		_, err := n.registry.Members(ctx) // the cluster of this node works, and is no remnant
		return formReply{Accepted: err == nil, Cluster: n.formation.cluster()}, err
	}
	return n.addMember(ctx, req.Node, max(1, req.Generation))
}
