package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
)

// minVersions implements metadata.Pledges, through which the registry reads and raises the minimum versions of
// nodes.
//
// The cluster version determines which data formats may be written. A node's minimum version is its durable
// promise never to run a release that does not support that cluster version. It is stored in node.json, and a
// release that is too old refuses to use the directory. An operator can set an upgrade hold on a node, which keeps
// the cluster version from rising, so that a downgrade stays possible.
type minVersions struct {
	agent    *Agent
	registry *metadata.Raft // set when metadata.Open returns; Ask is not called before then
}

func (v *minVersions) Own() metadata.Version { return v.agent.MinVersion() }

func (v *minVersions) Ask(ctx context.Context, node layout.NodeID, version metadata.Version) error {
	// Raises is false for a version that the cluster already has, so that an upgrade hold does not block the
	// request.
	return v.agent.sendMinVersion(ctx, node, formRequest{Kind: formMinVersion, Version: version, Raises: version > v.registry.Version()})
}

// MinVersion returns this node's minimum version: the cluster version that any release must support to run on this
// node.
func (a *Agent) MinVersion() metadata.Version {
	return max(metadata.Version1, a.cfg.Dir.Identity().Version)
}

// SetUpgradeHold sets or clears the upgrade hold on node, which may be the local node.
func (a *Agent) SetUpgradeHold(ctx context.Context, node layout.NodeID, hold bool) error {
	return a.sendMinVersion(ctx, node, formRequest{Kind: formHold, Hold: hold})
}

// sendMinVersion sends a formMinVersion or formHold request to node. If node is the local node, it handles the
// request directly.
func (a *Agent) sendMinVersion(ctx context.Context, node layout.NodeID, req formRequest) error {
	req.Node, req.Cluster = a.cfg.Dir.self, a.cfg.Dir.Cluster()
	if node == a.cfg.Dir.self {
		return a.setMinVersion(ctx, req)
	}
	m, known := a.cfg.Calls.Gossip.LastSeen(node)
	switch {
	case !known:
		return fmt.Errorf("%w: the address of node %s is unknown", admin.ErrUnavailable, node)
	// Only an older release asks to become a member before it has saved its cluster ID. See formRequest.New.
	case !m.Formed:
		return fmt.Errorf("node %s runs a release that is too old; upgrade it", m.Name)
	}
	_, err := a.callFormation(ctx, m.PeerAddr(), req)
	return err
}

// setMinVersion handles a formMinVersion or formHold request.
func (a *Agent) setMinVersion(ctx context.Context, req formRequest) error {
	if a.unusable.Load() != nil && req.Kind == formMinVersion && !req.Raises {
		// This node's registry is unusable, and the node is asking to rejoin and resync (see awaitRecovery). The
		// leader adds it only if it accepts the current cluster version. registry.Pledge is not needed here,
		// because a node without a registry cannot lead or add members.
		return a.formation.setMinVersion(req, req.Version)
	}
	member := a.member.Load()
	if member == nil {
		// Once the registry is open, this node may become the leader and add members at any moment. The minimum
		// version must not change while it does so, which only registry.Pledge can ensure.
		return calls.ErrStarting
	}
	return member.registry.Pledge(ctx, func() error { return a.formation.setMinVersion(req, member.registry.Version()) })
}

// setMinVersion validates a formMinVersion or formHold request, and saves the change in node.json. version is the
// current cluster version.
func (f *formation) setMinVersion(req formRequest, version metadata.Version) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.id.Cluster != req.Cluster:
		return fmt.Errorf("%w: this node belongs to cluster %s", errForeignCluster, f.id.Cluster)
	case req.Kind == formHold && req.Hold && f.id.Version > version:
		return fmt.Errorf("it requires at least version %d", f.id.Version)
	case req.Kind == formHold:
		return f.set(func(id *datadir.Identity) { id.Held = req.Hold })
	case req.Version > metadata.Known:
		return fmt.Errorf("its release supports up to version %d", metadata.Known)
	case req.Version <= f.id.Version:
		return nil
	case req.Raises && f.id.Held:
		return errors.New("held by an operator")
	}
	return f.set(func(id *datadir.Identity) { id.Version = req.Version })
}
