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

// OpenRegistry opens the node's copy of the registry. It first creates an empty copy for a new node or
// a new generation, or rebuilds a damaged one. On the node that proposed the cluster, it also bootstraps Raft.
//
// It fills in the fields of cfg that follow from the node's identity. firstDrive is the drive that a
// new node has created in its data directory, or zero. The caller must close the registry if it is not
// nil, even if there is an error.
func (a *Agent) OpenRegistry(ctx context.Context, cfg metadata.Config, incoming net.Listener, firstDrive layout.StoreID) (*metadata.Raft, error) {
	id, versions := a.cfg.Dir.Identity(), &minVersions{agent: a}
	cfg.Dir, cfg.Existing = filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir), true
	cfg.Node, cfg.Generation, cfg.Cluster = id.Node, id.CurrentGeneration(), id.Cluster
	cfg.Peers, cfg.Pledges = peer.Registry{Client: a.registryPeers()}, versions
	if err := a.makeRegistry(cfg, firstDrive); err != nil {
		return nil, err
	}
	registry, err := a.openOrRebuild(ctx, cfg, incoming)
	if err != nil {
		return nil, err
	}
	versions.registry = registry
	if v := registry.Version(); v > id.Version { // the registry was restored from a backup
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

// RecordFailure records in node.json what the next start must do with the registry, after the node has
// ended with err: rebuild it, or discard it. registry is nil if it was never opened.
func (a *Agent) RecordFailure(registry *metadata.Raft, err error) error {
	switch {
	case a.keepsDamaged(registry, err):
		return a.markUnusable(err)
	case EndsGeneration(err):
		return a.discardRegistry(registry, err)
	}
	return nil
}

// RunRegistry runs the registry. After a fault of its disk, the node stays as
// it is, without a registry but with its store, until the disk is well; after an
// entry that it cannot read, until it is upgraded; with another history than
// the others, until an operator decides; and with an earlier copy, until the others
// fill another.
func (mb *Member) RunRegistry(ctx context.Context) error {
	err := mb.registry.Run(ctx)
	if errors.Is(err, metadata.ErrNewer) {
		return mb.awaitUpgrade(ctx, err)
	}
	split, earlier := errors.Is(err, metadata.ErrOtherHistory), errors.Is(err, metadata.ErrEarlierCopy)
	if !split && !earlier && !errors.Is(err, metadata.ErrDiskFault) {
		return err
	}
	if err := mb.registry.Close(); err != nil {
		mb.cfg.Logger.Warn("cannot close the failed registry", "err", err)
	}
	if split {
		return mb.quarantine(ctx, err)
	}
	if earlier {
		return mb.awaitResync(ctx, err)
	}
	return mb.awaitDisk(ctx, err)
}

// raftStreams carries Raft over the peer listener.
type raftStreams struct {
	net.Listener
	client *peer.Client
}

func (s raftStreams) Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // Raft has no context to give
	defer cancel()
	return s.client.DialRaft(ctx, node)
}

// registryPeers is the client with which the registry reaches other nodes.
func (a *Agent) registryPeers() *peer.Client { return a.cfg.Calls.Peers.WithResolve(a.resolveMember) }

// resolveMember finds the address of a node for the registry, which must not wait for gossip:
// not at a start, when it asks whether it is a stale copy, and not after a partition.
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
