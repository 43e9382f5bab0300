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
		mb.CheckRemoved(ctx)
		if mb.registered.Load() != 0 || !mb.isMember() { // if it is no member, Join is asking
			continue
		}
		if members, err := mb.List(ctx); err == nil && !slices.ContainsFunc(members.Members, isSelf) {
			mb.joinAs(ctx, mb.cfg.Dir.Identity().CurrentGeneration(), func(accepted bool) bool { return accepted })
		}
	}
	return nil
}

// removalCheckTimeout is short, because the other nodes do not respond at all without a quorum.
const removalCheckTimeout = time.Second

// CheckRemoved asks the other nodes whether this one was removed from the cluster, unless it has a leader.
func (mb *Member) CheckRemoved(ctx context.Context) {
	if !mb.registry.Status().Leader.IsZero() {
		mb.removed.Store(false)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, removalCheckTimeout)
	defer cancel()
	if members, err := mb.askForMembers(ctx, nil); err == nil {
		mb.removed.Store(slices.Contains(members.Removed, mb.cfg.Dir.self))
	}
}

// Removed returns what CheckRemoved last found out. It is false while the node has a leader.
func (mb *Member) Removed() bool { return mb.removed.Load() && mb.registry.Status().Leader.IsZero() }
