package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// minVersions implements metadata.MinimumVersions, through which the registry reads and raises the minimum versions of
// nodes. "RaiseMinimumVersion" is the API's name for a minimum version.
//
// The cluster version determines which data formats may be written. A node's minimum version is its durable
// promise to run only releases that support at least that cluster version. The minimum version is stored in
// node.json, the node's identity file, and a release that is too old refuses to use the data directory.
//
// An operator can set an upgrade hold on a node. The node then refuses to raise its minimum version above the
// cluster version. That keeps the cluster version from rising, so that a downgrade stays possible.
type minVersions struct {
	agent    *Agent
	registry *metadata.Raft // set when metadata.Open returns; Ask is not called before then
}

func (v *minVersions) Own() metadata.Version { return v.agent.MinVersion() }

func (v *minVersions) Ask(ctx context.Context, node layout.NodeID, version metadata.Version) error {
	// Raises tells the receiver that version is above the current cluster version. A node with an upgrade hold
	// refuses only such requests. It still accepts the current cluster version, as a new member must do to join.
	return v.agent.sendMinVersion(ctx, node, formRequest{Kind: formMinVersion, Version: version, Raises: version > v.registry.Version()})
}

// MinVersion returns this node's minimum version: the cluster version that any release must support to run on this
// node.
func (a *Agent) MinVersion() metadata.Version {
	return max(metadata.Version1, a.cfg.Dir.Identity().Version)
}

// checkRelease refuses a new node that could never become a member, before it saves the cluster's secrets or ID.
func checkRelease(knows, cluster metadata.Version) error {
	if needs := max(cluster, OldestPeer); knows < needs {
		return fmt.Errorf("the joining node runs a release that is too old for cluster version %d; upgrade it, and join again", needs)
	}
	return nil
}

// SetUpgradeHold sets or clears the upgrade hold on node, which may be the local node.
func (a *Agent) SetUpgradeHold(ctx context.Context, node layout.NodeID, hold bool) error {
	return a.sendMinVersion(ctx, node, formRequest{Kind: formHold, Hold: hold})
}

// sendMinVersion sends node a request to raise its minimum version (formMinVersion) or to change its upgrade hold
// (formHold). If node is the local node, sendMinVersion handles the request directly.
func (a *Agent) sendMinVersion(ctx context.Context, node layout.NodeID, req formRequest) error {
	req.Node, req.Cluster = a.cfg.Dir.self, a.cfg.Dir.Cluster()
	if node == a.cfg.Dir.self {
		return a.setMinVersion(ctx, req)
	}
	m, known := a.cfg.Calls.Gossip.LastSeen(node)
	switch {
	case !known:
		return fmt.Errorf("%w: the address of node %s is unknown", admin.ErrUnavailable, node)
	// Gossip shows that the target node has not saved a cluster ID yet. A current release saves that ID before it
	// asks to become a Raft member, so the target node must be running an older release. See formRequest.New.
	case !m.Formed:
		return fmt.Errorf("node %s runs a release that is too old; upgrade it", m.Name)
	}
	_, err := a.callFormation(ctx, m.PeerAddr(), req)
	return err
}

// setMinVersion handles a formMinVersion or formHold request.
func (a *Agent) setMinVersion(ctx context.Context, req formRequest) error {
	if a.unusable.Load() != nil && req.Kind == formMinVersion && !req.Raises {
		// This node's registry is damaged, and the node is asking to rejoin with an empty copy (see
		// awaitRecovery). The leader adds the node only after the node has raised its minimum version to the
		// current cluster version. The call to registry.RaiseMinimumVersion below is not needed in this case, because a node
		// without a registry cannot lead or add members.
		return a.formation.setMinVersion(req, req.Version)
	}
	member := a.member.Load()
	if member == nil {
		// This node is starting. It may already have opened its registry, so it may become the leader at any
		// moment. A leader requires each new member to accept the leader's own minimum version, so that version
		// must not change while a member is being added. Only registry.RaiseMinimumVersion can prevent such a change, and the
		// registry is not accessible here until a.member is set.
		return calls.ErrStarting
	}
	return member.registry.RaiseMinimumVersion(ctx, func() error { return a.formation.setMinVersion(req, member.registry.Version()) })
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
