package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/repair"
)

// schemePaused reports whether the parts of a class stay in old groups for now.
func (n *Node) schemePaused(class string) bool {
	t, _ := n.registry.LocalTopology()
	return t.Class(class).Paused
}

// roomToMove reports whether a store has more room than what is left to clients.
func (n *Node) roomToMove(s *localStore) bool {
	space, err := s.Space()
	return err == nil && space.FreeBytes > layout.ClientShare(space.CapacityBytes)
}

// reencoded is what this node's stores have stored anew.
func (n *Node) reencoded() (sum repair.ReencoderState) {
	for _, s := range n.ownStores() {
		one := s.reencoder.State()
		sum.Parts, sum.Moved = sum.Parts+one.Parts, sum.Moved+one.Moved
	}
	return sum
}

// endGroups ends old groups that are empty while this node leads. If there are any, that is
// a look at parts, for which it takes 5% of its time, or about 1% if a scan takes many seconds.
func (n *Node) endGroups(ctx context.Context) error {
	next := time.Now()
	return n.everyOnLeader(ctx, n.cfg.GCInterval, nil, func(ctx context.Context) {
		began := time.Now()
		if !n.Leading() || n.split() != nil || began.Before(next) {
			return
		}
		if ended, err := n.registry.EndGroups(ctx); err != nil && ctx.Err() == nil {
			n.log.Warn("cannot retire old placement groups; will retry", "err", err)
			return // it may have waited for the registry, which is no work to rest from
		} else if ended > 0 {
			n.log.Info("retired old placement groups", "groups", ended)
			return // the time includes commits, which may have waited for an election
		}
		took := time.Since(began)
		next = time.Now().Add(max(20*took, 100*(took-time.Second)))
	})
}
