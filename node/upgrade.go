package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// raiseInterval is how often the leader looks whether every member knows a later
// version of the cluster.
const raiseInterval = 2 * time.Second

// raiseVersion raises the version of the cluster while this node leads, as soon as
// every member knows the next one.
func (n *Node) raiseVersion(ctx context.Context) error {
	return n.everyOnLeader(ctx, raiseInterval, nil, func(ctx context.Context) { n.raiseNow(ctx) })
}

// raiseNow raises the version of the cluster if this node leads and every member knows the
// next one. It reports whether another try may succeed soon: the members have changed, or one
// that is online was too slow.
func (n *Node) raiseNow(ctx context.Context) (again bool) {
	if n.registry.Knows(metadata.Known) {
		return false
	}
	if !n.Leading() {
		return true
	}
	u := n.upgrade(ctx)
	waits, slow := u.Waits, slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool { return m.Knows == 0 })
	if next := min(u.Common(), metadata.Known); next > u.Version && !u.Held() {
		if err := n.registry.RaiseVersion(ctx, next); err != nil {
			waits, slow, again = err.Error(), true, errors.Is(err, metadata.ErrMembersChanged)
		}
	}
	if waits != "" {
		n.log.Info("the cluster version is not raised yet", "version", u.Version, "reason", waits)
	}
	return again || slow && !slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool {
		_, online := n.gossip.Member(m.ID)
		return !online
	})
}

// upgrade asks every member which version it knows.
func (n *Node) upgrade(ctx context.Context) admin.Upgrade {
	u := admin.Upgrade{Version: n.registry.Version()}
	u.Members = fanout.Map(n.registry.Status().Servers, func(server metadata.Server) admin.UpgradeMember {
		m := admin.UpgradeMember{NodeRef: n.ref(server.Node)}
		if s := n.tryStatus(ctx, server.Node); s != nil {
			// Programs of the first version do not say what they know.
			m.Program, m.Knows, m.Pledged, m.Holds = s.Version, max(metadata.Version1, s.Knows), max(metadata.Version1, s.Pledged), s.Holds
		}
		return m
	})
	slices.SortFunc(u.Members, func(a, b admin.UpgradeMember) int { return strings.Compare(a.Name, b.Name) })
	u.Assess()
	return u
}

// pledges implements metadata.Pledges. They are in node.json, where older programs
// refuse what they do not know.
type pledges struct{ n *Node }

func (p pledges) Own() metadata.Version {
	return max(metadata.Version1, p.n.formation.identity().Version)
}

func (p pledges) Ask(ctx context.Context, node layout.NodeID, v metadata.Version) error {
	// What the cluster has already, nobody can hold back.
	return p.n.tellPledge(ctx, node, formRequest{Kind: formPledge, Version: v, Raises: v > p.n.registry.Version()})
}

// tellPledge has a node, this one included, do what a request says about pledges.
func (n *Node) tellPledge(ctx context.Context, node layout.NodeID, req formRequest) error {
	req.Node, req.Cluster = n.id, n.formation.cluster()
	if node == n.id {
		return n.pledge(ctx, req)
	}
	m, known := n.gossip.LastSeen(node)
	switch {
	case !known:
		return fmt.Errorf("%w: the address of node %s is unknown", admin.ErrUnavailable, node)
	case !m.Formed: // see formRequest.New
		return fmt.Errorf("node %s runs a release that is too old; upgrade it", m.Name)
	}
	_, err := n.callFormation(ctx, m.PeerAddr(), req)
	return err
}

// pledge answers formPledge and formHold.
func (n *Node) pledge(ctx context.Context, req formRequest) error {
	if n.unusable.Load() != nil && req.Kind == formPledge && !req.Raises {
		// It asks to be refilled, which takes a pledge. Without a registry it cannot lead.
		return n.formation.pledge(req, req.Version)
	}
	if !n.isOpen() {
		return errStarting // it may lead any moment, and add members
	}
	return n.registry.Pledge(ctx, func() error { return n.formation.pledge(req, n.registry.Version()) })
}

// pledge does so on disk, in a cluster of that version.
func (f *formation) pledge(req formRequest, version metadata.Version) error {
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

// awaitUpgrade keeps a node as it is whose program is too old for its registry: its
// stores are served, and its copy is left to the program that can read it.
func (n *Node) awaitUpgrade(ctx context.Context, reason error) error {
	text := reason.Error()
	n.outdated.Store(&text)
	n.log.Error("this release is too old for the node's registry; upgrade partd on this node", "err", reason)
	<-ctx.Done()
	return context.Cause(ctx)
}
