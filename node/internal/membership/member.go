package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer"
)

// Member is the part of membership that needs an open registry. It is safe for concurrent use.
type Member struct {
	*Agent
	registry *metadata.Raft
	attempts *object.Attempts
	drives   func(context.Context) ([]metadata.Store, error)

	registered atomic.Uint32 // the first incarnation of this process, or 0
}

// NewMember returns the Member for a registry that OpenRegistry has opened. When the node registers,
// the Member calls drives for the drives to register, and passes the new incarnation to attempts.
func (a *Agent) NewMember(registry *metadata.Raft, attempts *object.Attempts, drives func(context.Context) ([]metadata.Store, error)) *Member {
	return &Member{Agent: a, registry: registry, attempts: attempts, drives: drives}
}

// Activate makes the Agent answer the requests that need the registry, such as those of joining nodes.
func (mb *Member) Activate() { mb.member.Store(mb) }

// takeIncarnation registers this start of the node and its stores, however long
// that takes, once the node's registry has caught up. Until then the node coordinates no PUT.
func (mb *Member) takeIncarnation(ctx context.Context) error {
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: mb.cfg.Dir.self, Name: mb.formation.name, Zone: mb.cfg.Zone}
	for {
		// A node with drives that count has a copy of the registry that does.
		_, err := mb.registry.Members(ctx)
		if err == nil && start.Stores == nil { // a repeated request must not change
			start.Stores, err = mb.drives(ctx)
		}
		var inc layout.Incarnation
		if err == nil {
			inc, err = mb.registry.StartNode(ctx, start)
		}
		if err == nil {
			mb.registered.CompareAndSwap(0, uint32(inc))
			mb.attempts.Begin(inc)
			mb.cfg.Logger.Info("node registered", "incarnation", inc)
			return nil
		}
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return fmt.Errorf("register node: %w", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return context.Cause(ctx)
		}
	}
}

// Join makes sure that Raft's configuration has this node: a node
// that joins a cluster, or was not among its first voters, asks to be added. A
// node that an operator removed stays as it is, and serves its chunks.
func (mb *Member) Join(ctx context.Context) error {
	// Not only in the log of a leader that is lost by now.
	added := func(bool) bool { return mb.isMember() }
	if !mb.isMember() && !mb.joinAs(ctx, mb.cfg.Dir.Identity().CurrentGeneration(), added) {
		return nil
	}
	return mb.finishRejoin(ctx)
}

// joinAs asks for this node to be added as a generation until it is, which added says
// when it has heard whether somebody accepted. It returns false if ctx ends before.
func (a *Agent) joinAs(ctx context.Context, generation metadata.Generation, added func(accepted bool) bool) bool {
	for removed := false; ; {
		accepted, err := a.askToJoin(ctx, generation)
		switch {
		case err == nil && added(accepted):
			return true
		case errors.Is(err, metadata.ErrRemoved) && !removed:
			removed = true
			a.cfg.Logger.Warn("an operator removed this node from the cluster; to add it again as a new node, empty its data directory and store_dirs")
		case err != nil:
			a.cfg.Logger.Debug("cannot join the registry yet", "err", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return false
		}
	}
}

// askToJoin asks members of the cluster, until one has seen to it, to add this
// node as a generation.
func (a *Agent) askToJoin(ctx context.Context, generation metadata.Generation) (accepted bool, err error) {
	var errs []error
	for _, m := range a.cfg.Calls.Gossip.Members() {
		if m.ID == a.cfg.Dir.self || !m.Formed || m.Cluster != a.cfg.Dir.Cluster() {
			continue
		}
		reply, err := a.callFormation(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: a.cfg.Dir.self, Generation: generation})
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

func (mb *Member) isMember() bool {
	generation := mb.cfg.Dir.Identity().CurrentGeneration()
	return slices.ContainsFunc(mb.registry.Status().Servers, func(s metadata.Server) bool {
		return s.Node == mb.cfg.Dir.self && s.Generation == generation
	})
}

// IsAlone reports whether this node is the only member of the registry.
func (mb *Member) IsAlone() bool {
	servers := mb.registry.Status().Servers
	return len(servers) == 1 && servers[0].Node == mb.cfg.Dir.self
}

// addMember answers another node's formJoin.
func (mb *Member) addMember(ctx context.Context, node layout.NodeID, generation metadata.Generation) (formReply, error) {
	err := mb.registry.AddMember(ctx, node, generation)
	if errors.Is(err, metadata.ErrRemoved) {
		return formReply{Removed: true}, nil
	}
	return formReply{Accepted: err == nil, Cluster: mb.cfg.Dir.Cluster()}, err
}

// List asks the own registry, and where that cannot tell, because the node
// has left it, another node's.
func (mb *Member) List(ctx context.Context) (m metadata.Members, err error) {
	if mb.isMember() { // as far as it knows
		own, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
		defer cancel()
		m, err = mb.registry.Members(own)
		if !errors.Is(err, metadata.ErrUnavailable) {
			return m, err
		}
	}
	for _, other := range mb.cfg.Calls.Gossip.Members() {
		if other.ID == mb.cfg.Dir.self || other.Cluster != mb.cfg.Dir.Cluster() {
			continue
		}
		m, asked := calls.Ask[metadata.Members](ctx, mb.cfg.Calls, other.ID, peer.ServiceMembers, struct{}{})
		if asked == nil {
			return m, nil
		}
		err = errors.Join(err, asked)
	}
	return m, fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
}

func (mb *Member) HandleMembers(ctx context.Context, _ layout.NodeID, _ struct{}) (metadata.Members, error) {
	return mb.registry.Members(ctx)
}
