package membership

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// removalCheckInterval is how often a node that cannot register asks whether it is still a member.
const removalCheckInterval = 2 * time.Second

// RejoinIfRemoved is for a node that was removed while it was offline. Its own Raft configuration still lists it, so Join
// does nothing, and no leader contacts it. Such a node asks to be added, which the cluster refuses until an operator runs
// "partctl member reset". RejoinIfRemoved returns once the node has registered, or ctx ends.
func (mb *Member) RejoinIfRemoved(ctx context.Context) error {
	isSelf := func(m metadata.RaftMember) bool { return m.Node == mb.cfg.Dir.self }
	for tick.Sleep(ctx, removalCheckInterval) == nil && mb.registered.Load() == 0 {
		if !mb.isMember() { // Join is asking
			continue
		}
		if members, err := mb.List(ctx); err == nil && !slices.ContainsFunc(members.Members, isSelf) {
			mb.joinAs(ctx, mb.cfg.Dir.Identity().CurrentGeneration(), func(accepted bool) bool { return accepted })
		}
	}
	return nil
}
