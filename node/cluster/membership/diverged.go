package membership

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Two copies of the registry have diverged if each has changes that the other lacks. A node that finds that its
// copy has diverged is quarantined: it stops using that copy until an operator intervenes (see quarantine.go). It
// also keeps reporting the divergence to the other nodes.
//
// The other nodes can then no longer be sure that a record does not exist, because the quarantined copy may have
// that record. They therefore respond with 503 instead of "not found", and do not delete chunks that seem to have
// no record.
//
// The reports are kept only in memory. A node that starts while the quarantined node is down does not learn about
// the divergence. It still frees no chunks while the other voters know; see holds.Gate.HandleBackups.

// divergedNodes records the other nodes that have reported a diverged registry, each with the generation of its
// diverged copy. A generation is a number that rises each time a node discards its copy of the registry.
type divergedNodes struct {
	mu          sync.Mutex
	generations map[layout.NodeID]metadata.Generation
}

// divergedInterval is how often a quarantined node repeats its report.
const divergedInterval = time.Second

// divergedNotice is the report that a quarantined node sends to the other nodes.
type divergedNotice struct {
	Generation metadata.Generation `json:"generation"` // the generation of the diverged copy
}

// announceDiverged repeatedly reports to the other members that this node's registry has diverged, until ctx ends.
func (a *Agent) announceDiverged(ctx context.Context) {
	notice := divergedNotice{a.cfg.Dir.Identity().CurrentGeneration()}
	for {
		fanout.Each(a.cfg.Calls.Gossip.Members(), func(_ int, m gossip.Member) {
			if m.ID == a.cfg.Dir.self || m.Cluster != a.cfg.Dir.Cluster() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
			defer cancel()
			if _, err := calls.Ask[struct{}](ctx, a.cfg.Calls, m.ID, calls.Diverged, notice); err != nil {
				a.cfg.Logger.Debug("cannot report the diverged registry to a node", "peer", m.Name, "err", err)
			}
		})
		if tick.Sleep(ctx, divergedInterval) != nil {
			return
		}
	}
}

// HandleDiverged records another node's report that its registry has diverged.
func (a *Agent) HandleDiverged(_ context.Context, from layout.NodeID, notice divergedNotice) (struct{}, error) {
	a.diverged.mu.Lock()
	defer a.diverged.mu.Unlock()
	if a.diverged.generations == nil {
		a.diverged.generations = map[layout.NodeID]metadata.Generation{}
	}
	if a.diverged.generations[from] != notice.Generation {
		a.cfg.Logger.Error("a node's registry has diverged; until you choose which copy to keep, requests for missing objects get 503 and no chunks are deleted", "peer", from)
	}
	a.diverged.generations[from] = notice.Generation
	return struct{}{}, nil
}

// Diverged returns an error that wraps metadata.ErrOtherHistory if this node is quarantined, or if another member
// has reported a diverged registry.
//
// The Raft configuration lists each member with its generation. A report expires when the configuration no longer
// lists the reporting node with the reported generation. That happens after an operator discards the diverged copy
// or removes the node.
func (mb *Member) Diverged() error {
	if why := mb.Quarantined(); why != "" {
		return fmt.Errorf("%w: %s", metadata.ErrOtherHistory, why)
	}
	mb.diverged.mu.Lock()
	defer mb.diverged.mu.Unlock()
	if len(mb.diverged.generations) == 0 {
		return nil
	}
	servers := mb.registry.Status().Servers
	for node, generation := range mb.diverged.generations {
		listed := slices.ContainsFunc(servers, func(s metadata.Server) bool { return s.Node == node && s.Generation == generation })
		if listed || len(servers) == 0 { // a node that is still resyncing knows no configuration
			return fmt.Errorf("%w: on node %s", metadata.ErrOtherHistory, node)
		}
		delete(mb.diverged.generations, node)
	}
	return nil
}
