package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
)

// keepMembership makes sure that Raft's configuration has this node: a node
// that joins a cluster, or was not among its first voters, asks to be added. A
// node that an operator removed stays as it is, and serves its chunks.
func (n *Node) keepMembership(ctx context.Context) error {
	// Not only in the log of a leader that is lost by now.
	added := func(bool) bool { return n.isMember() }
	if !n.isMember() && !n.joinAs(ctx, n.formation.identity().CurrentGeneration(), added) {
		return nil
	}
	return n.finishRejoin(ctx)
}

// joinAs asks for this node to be added as a generation until it is, which added says
// when it has heard whether somebody accepted. It returns false if ctx ends before.
func (n *Node) joinAs(ctx context.Context, generation metadata.Generation, added func(accepted bool) bool) bool {
	for removed := false; ; {
		accepted, err := n.askToJoin(ctx, generation)
		switch {
		case err == nil && added(accepted):
			return true
		case errors.Is(err, metadata.ErrRemoved) && !removed:
			removed = true
			n.log.Warn("an operator removed this node from the cluster; to add it again as a new node, empty its data directory and store_dirs")
		case err != nil:
			n.log.Debug("cannot join the registry yet", "err", err)
		}
		if tick.Sleep(ctx, startRetry) != nil {
			return false
		}
	}
}

func (n *Node) isMember() bool {
	generation := n.formation.identity().CurrentGeneration()
	return slices.ContainsFunc(n.registry.Status().Servers, func(s metadata.Server) bool {
		return s.Node == n.id && s.Generation == generation
	})
}

// isAlone reports whether this node is the only member of the registry.
func (n *Node) isAlone() bool {
	servers := n.registry.Status().Servers
	return len(servers) == 1 && servers[0].Node == n.id
}

// askToJoin asks members of the cluster, until one has seen to it, to add this
// node as a generation.
func (n *Node) askToJoin(ctx context.Context, generation metadata.Generation) (accepted bool, err error) {
	var errs []error
	for _, m := range n.gossip.Members() {
		if m.ID == n.id || !m.Formed || m.Cluster != n.formation.cluster() {
			continue
		}
		reply, err := n.callFormation(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: n.id, Generation: generation})
		switch {
		case err != nil:
			errs = append(errs, err)
		case reply.Removed:
			return false, metadata.ErrRemoved
		case reply.Accepted:
			return true, nil
		}
	}
	return false, errors.Join(errs...)
}

// addMember answers another node's formJoin.
func (n *Node) addMember(ctx context.Context, node layout.NodeID, generation metadata.Generation) (formReply, error) {
	err := n.registry.AddMember(ctx, node, generation)
	if errors.Is(err, metadata.ErrRemoved) {
		return formReply{Removed: true}, nil
	}
	return formReply{Accepted: err == nil, Cluster: n.formation.cluster()}, err
}

// members asks the own registry, and where that cannot tell, because the node
// has left it, another node's.
func (n *Node) members(ctx context.Context) (m metadata.Members, err error) {
	if n.isMember() { // as far as it knows
		own, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		m, err = n.registry.Members(own)
		if !errors.Is(err, metadata.ErrUnavailable) {
			return m, err
		}
	}
	for _, other := range n.gossip.Members() {
		if other.ID == n.id || other.Cluster != n.formation.cluster() {
			continue
		}
		m, asked := ask[metadata.Members](ctx, n, other.ID, peer.ServiceMembers, struct{}{})
		if asked == nil {
			return m, nil
		}
		err = errors.Join(err, asked)
	}
	return m, fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
}

func (n *Node) handleMembers(ctx context.Context, _ layout.NodeID, _ struct{}) (metadata.Members, error) {
	if !n.isOpen() {
		return metadata.Members{}, errStarting
	}
	return n.registry.Members(ctx)
}
