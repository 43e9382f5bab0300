package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// OpenRegistry opens the node's copy of the registry. If the node is new or has discarded its previous copy,
// OpenRegistry first creates an empty copy. If the copy is marked as damaged, OpenRegistry first rebuilds it. On
// the node that proposed the cluster, it also bootstraps Raft.
//
// OpenRegistry fills in the fields of cfg that depend on the node's identity. The listener `incoming` accepts Raft
// connections from other nodes. firstDrive is the ID of the drive that a new node has created in its data
// directory, or zero. If the returned registry is not nil, the caller must close it, even if there is an error.
func (a *Agent) OpenRegistry(ctx context.Context, cfg metadata.Config, incoming net.Listener, firstDrive layout.DriveID) (*metadata.Raft, error) {
	id, versions := a.cfg.Dir.Identity(), &minVersions{agent: a}
	cfg.Dir, cfg.Existing = filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir), true
	cfg.Node, cfg.Generation, cfg.Cluster = id.Node, id.CurrentGeneration(), id.Cluster
	cfg.Peers, cfg.MinimumVersions = peer.Registry{Client: a.registryPeers()}, versions
	a.registryConfig = cfg
	if err := a.makeRegistry(cfg, firstDrive); err != nil {
		return nil, err
	}
	registry, err := a.openOrRebuild(ctx, cfg, incoming)
	if err != nil {
		return nil, err
	}
	versions.registry = registry
	if v := registry.Version(); v > id.Version { // v is above the node's minimum version, which happens after a restore from a backup
		if err := a.cfg.Dir.Update(func(id *datadir.Identity) { id.Version = v }); err != nil {
			return registry, err
		}
	}
	if id.Proposer != id.Node || id.Bootstrapped || id.CurrentGeneration() != 1 {
		return registry, nil
	}
	if err := registry.Bootstrap(firstVoters(id.Promised)); err != nil {
		return registry, fmt.Errorf("bootstrap registry: %w", err)
	}
	return registry, a.cfg.Dir.Update(func(id *datadir.Identity) { id.Bootstrapped = true })
}

// RecordFailure is called when the node stops with err. If err means that this copy of the registry is damaged or
// stale (see RunRegistry), RecordFailure records in node.json, the node's identity file, that the next start must
// rebuild or discard the copy. The argument registry is nil if the registry was never opened.
func (a *Agent) RecordFailure(registry *metadata.Raft, err error) error {
	switch {
	case a.keepsDamaged(registry, err):
		return a.markUnusable(err)
	case EndsGeneration(err):
		return a.discardRegistry(registry, err)
	}
	return nil
}

// RunRegistry runs the registry until ctx ends or the registry fails. After the following failures, RunRegistry
// does not return at once, so that the node keeps serving its chunks without a registry:
//
//   - If this release cannot read a log entry, the node waits to be upgraded.
//   - If this copy and the other nodes' copies have diverged (each has changes that the other lacks), the node
//     waits for an operator.
//   - If this copy is stale (it lacks changes that the node had acknowledged), the node waits until the cluster
//     allows it to discard the copy and resync.
//   - If the registry's disk fails, the node waits until the disk works again.
func (mb *Member) RunRegistry(ctx context.Context) error {
	err := mb.registry.Run(ctx)
	if errors.Is(err, metadata.ErrNewer) {
		return mb.awaitUpgrade(ctx, err)
	}
	diverged, stale := errors.Is(err, metadata.ErrOtherHistory), errors.Is(err, metadata.ErrEarlierCopy)
	if !diverged && !stale && !errors.Is(err, metadata.ErrDiskFault) {
		return err
	}
	if err := mb.registry.Close(); err != nil {
		mb.cfg.Logger.Warn("cannot close the failed registry", "err", err)
	}
	if diverged {
		return mb.quarantine(ctx, err)
	}
	if stale {
		return mb.awaitResync(ctx, err)
	}
	return mb.awaitDisk(ctx, err)
}

// raftStreams is the transport for Raft connections, which use the node-to-node (peer) protocol.
type raftStreams struct {
	net.Listener
	client *peer.Client
}

func (s raftStreams) Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // the Raft library passes no context
	defer cancel()
	return s.client.DialRaft(ctx, node)
}

// registryPeers returns the client that the registry uses to call other nodes.
func (a *Agent) registryPeers() *peer.Client { return a.cfg.Calls.Peers.WithResolve(a.resolveMember) }

// resolveMember returns the address of a node, for calls made by the registry. If gossip has no address for the
// node, resolveMember uses the address saved in peers.json, because the registry must not wait for gossip to
// discover the node. Gossip may lack the address after a network partition. It also lacks it at startup, when the
// registry asks the other nodes whether the local copy is stale.
func (a *Agent) resolveMember(id layout.NodeID) (string, bool) {
	if addr, ok := PeerAddr(a.cfg.Calls.Gossip, id); ok {
		return addr, true
	}
	if known := a.cfg.Dir.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if p.Node == id {
				return p.Addr, true
			}
		}
	}
	return "", false
}
