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
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
)

// Member provides the membership operations that need an open registry, such as joining the Raft configuration and
// registering the node. It is safe for concurrent use.
type Member struct {
	*Agent
	registry *metadata.Raft
	attempts *object.Attempts
	drives   func(context.Context) ([]metadata.Drive, error)

	registered atomic.Uint32 // the first incarnation number that the registry gave this process; 0 until the node has registered
	removed    atomic.Bool
}

// NewMember returns the Member for a registry that OpenRegistry has opened. The other two arguments are used when
// the node registers itself (see Member.Register). The Member then calls the function `drives` to list the drives
// to register, and passes the node's new incarnation number to `attempts`, the generator of attempt IDs.
func (a *Agent) NewMember(registry *metadata.Raft, attempts *object.Attempts, drives func(context.Context) ([]metadata.Drive, error)) *Member {
	return &Member{Agent: a, registry: registry, attempts: attempts, drives: drives}
}

// Activate lets the Agent serve the requests that need the registry, such as join requests.
func (mb *Member) Activate() { mb.member.Store(mb) }

// Join makes sure that this node is in the Raft configuration. The node has to ask to be added if it has discarded
// its copy of the registry, or if it is new. The exception is a new node that was made a voter when the cluster
// was bootstrapped, because the initial Raft configuration already lists that node. After a discard, Join also
// waits until the new copy has caught up.
//
// If an operator has removed the node, the cluster refuses to add it. Join then keeps asking until ctx ends, and
// the node continues to serve its chunks meanwhile.
func (mb *Member) Join(ctx context.Context) error {
	// The function `added` ignores whether a member accepted the request, because the leader may fail before the
	// change is replicated. It reports success only once the local Raft configuration lists this node.
	added := func(bool) bool { return mb.isMember() }
	if !mb.isMember() && !mb.joinAs(ctx, mb.cfg.Dir.Identity().CurrentGeneration(), added) {
		return nil
	}
	return mb.finishRejoin(ctx)
}

// joinAs repeatedly asks the cluster to add this node with the given generation, the number that identifies the
// node's copy of the registry. The function `added` decides when to stop. joinAs calls it after each askToJoin
// that returns no error, with `accepted` set to true if a member accepted the request. joinAs returns true as soon
// as `added` does, or false if ctx ends first.
func (a *Agent) joinAs(ctx context.Context, generation metadata.Generation, added func(accepted bool) bool) bool {
	for removed := false; ; {
		accepted, err := a.askToJoin(ctx, generation)
		switch {
		case err == nil && added(accepted):
			return true
		case errors.Is(err, metadata.ErrRemoved) && !removed:
			removed = true
			a.cfg.Logger.Warn("this node was removed from the cluster; to let it rejoin with its data, run the command on another node",
				"command", "partctl member reset "+a.cfg.Dir.self.String())
		case err != nil:
			a.cfg.Logger.Debug("cannot join the registry yet", "err", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return false
		}
	}
}

// askToJoin asks the other members in turn to add this node with the given generation, and stops at the first
// member that accepts. It returns metadata.ErrRemoved if an operator has removed the node.
func (a *Agent) askToJoin(ctx context.Context, generation metadata.Generation) (accepted bool, err error) {
	req := formRequest{Kind: formJoin, Node: a.cfg.Dir.self, Generation: generation, Run: a.run, Former: formerClusters(a.cfg.Dir.Identity())}
	var errs []error
	for _, m := range a.cfg.Calls.Gossip.Members() {
		if m.ID == a.cfg.Dir.self || !m.Formed || m.Cluster != a.cfg.Dir.Cluster() {
			continue
		}
		reply, err := a.callFormation(ctx, m.PeerAddr(), req)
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

// isMember reports whether the local Raft configuration contains this node with its current generation.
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

// addMember handles another node's join request by adding that node to the Raft configuration.
func (mb *Member) addMember(ctx context.Context, node layout.NodeID, generation metadata.Generation) (formReply, error) {
	err := mb.registry.AddMember(ctx, node, generation)
	if errors.Is(err, metadata.ErrRemoved) {
		return formReply{Removed: true}, nil
	}
	return formReply{Accepted: err == nil, Cluster: mb.cfg.Dir.Cluster()}, err
}

// List returns the members of the registry. It asks the other nodes if this node is no longer a member, or if the
// local registry is unavailable.
func (mb *Member) List(ctx context.Context) (m metadata.Members, err error) {
	if mb.isMember() { // isMember reads the local Raft configuration, which may be out of date
		own, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
		defer cancel()
		m, err = mb.registry.Members(own)
		if !errors.Is(err, metadata.ErrUnavailable) {
			return m, err
		}
	}
	return mb.askForMembers(ctx, err)
}

// askForMembers asks the other nodes in turn. err is why this node does not know, or nil.
func (mb *Member) askForMembers(ctx context.Context, err error) (m metadata.Members, _ error) {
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

// HandleMembers returns the members of the registry to another node, which asks for them in List.
func (mb *Member) HandleMembers(ctx context.Context, _ layout.NodeID, _ struct{}) (metadata.Members, error) {
	return mb.registry.Members(ctx)
}
