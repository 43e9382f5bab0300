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

// minVersions implements metadata.Pledges. A node's minimum version is in node.json, which an older
// release refuses to open if it does not support that version.
type minVersions struct {
	agent    *Agent
	registry *metadata.Raft // set as soon as metadata.Open has returned; Ask is not called before
}

func (v *minVersions) Own() metadata.Version { return v.agent.MinVersion() }

func (v *minVersions) Ask(ctx context.Context, node layout.NodeID, version metadata.Version) error {
	// An upgrade hold cannot block a version that the cluster already has.
	return v.agent.sendMinVersion(ctx, node, formRequest{Kind: formMinVersion, Version: version, Raises: version > v.registry.Version()})
}

// MinVersion returns the oldest cluster version that a release on this node must support.
func (a *Agent) MinVersion() metadata.Version {
	return max(metadata.Version1, a.cfg.Dir.Identity().Version)
}

// SetUpgradeHold sets or clears the upgrade hold of a node, which may be this one.
func (a *Agent) SetUpgradeHold(ctx context.Context, node layout.NodeID, hold bool) error {
	return a.sendMinVersion(ctx, node, formRequest{Kind: formHold, Hold: hold})
}

// sendMinVersion has a node, this one included, do what a request says about minVersions.
func (a *Agent) sendMinVersion(ctx context.Context, node layout.NodeID, req formRequest) error {
	req.Node, req.Cluster = a.cfg.Dir.self, a.cfg.Dir.Cluster()
	if node == a.cfg.Dir.self {
		return a.setMinVersion(ctx, req)
	}
	m, known := a.cfg.Calls.Gossip.LastSeen(node)
	switch {
	case !known:
		return fmt.Errorf("%w: the address of node %s is unknown", admin.ErrUnavailable, node)
	case !m.Formed: // see formRequest.New
		return fmt.Errorf("node %s runs a release that is too old; upgrade it", m.Name)
	}
	_, err := a.callFormation(ctx, m.PeerAddr(), req)
	return err
}

// setMinVersion answers formMinVersion and formHold.
func (a *Agent) setMinVersion(ctx context.Context, req formRequest) error {
	if a.unusable.Load() != nil && req.Kind == formMinVersion && !req.Raises {
		// It asks to be refilled, which takes a pledge. Without a registry it cannot lead.
		return a.formation.setMinVersion(req, req.Version)
	}
	member := a.member.Load()
	if member == nil {
		return calls.ErrStarting // it may lead any moment, and add members
	}
	return member.registry.Pledge(ctx, func() error { return a.formation.setMinVersion(req, member.registry.Version()) })
}

// setMinVersion does so on disk, in a cluster of that version.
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
