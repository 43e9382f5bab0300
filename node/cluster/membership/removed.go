package membership

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// removalCheckInterval is how often a node that cannot register, or knows no leader, asks whether it is still a member.
const removalCheckInterval = 2 * time.Second

// RejoinIfRemoved is for a node that was removed while it was offline. Its own Raft configuration still lists it, so Join
// does nothing, and no leader contacts it. Such a node asks to be added, which the cluster refuses until an operator runs
// "partctl member reset". RejoinIfRemoved also notices the removal of a running node, for Removed. It returns when ctx ends.
func (mb *Member) RejoinIfRemoved(ctx context.Context) error {
	isSelf := func(m metadata.RaftMember) bool { return m.Node == mb.cfg.Dir.self }
	for tick.Sleep(ctx, removalCheckInterval) == nil {
		registered := mb.registered.Load() != 0
		if registered && !mb.registry.Status().Leader.IsZero() {
			mb.removed.Store(false)
			continue
		}
		members, err := mb.List(ctx)
		if err != nil {
			continue
		}
		mb.removed.Store(slices.Contains(members.Removed, mb.cfg.Dir.self))
		if !registered && mb.isMember() && !slices.ContainsFunc(members.Members, isSelf) { // otherwise Join is asking
			mb.joinAs(ctx, mb.cfg.Dir.Identity().CurrentGeneration(), func(accepted bool) bool { return accepted })
			mb.removed.Store(false)
		}
	}
	return nil
}

// Removed reports whether the other nodes have said that this one was removed from the cluster.
func (mb *Member) Removed() bool { return mb.removed.Load() }
