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
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/internal/calls"
)

// A node that stands aside with another history tells the others. While they know of
// it, they cannot know what is absent: it may have the record. So they answer 503
// instead of "not found", and delete no chunks for want of a record.
//
// It is kept in memory. A node that starts while the one that stands aside is down
// does not know.

// divergedNodes are the registries that have another history, by their nodes.
type divergedNodes struct {
	mu sync.Mutex
	of map[layout.NodeID]metadata.Generation
}

// divergedInterval is how often a node says that it stands aside.
const divergedInterval = time.Second

type divergedNotice struct {
	Generation metadata.Generation `json:"generation"` // of the registry
}

// announceDiverged tells all others, until ctx ends.
func (a *Agent) announceDiverged(ctx context.Context) {
	word := divergedNotice{a.cfg.Dir.Identity().CurrentGeneration()}
	for {
		fanout.Each(a.cfg.Calls.Gossip.Members(), func(_ int, m cluster.Member) {
			if m.ID == a.cfg.Dir.self || m.Cluster != a.cfg.Dir.Cluster() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
			defer cancel()
			if _, err := calls.Ask[struct{}](ctx, a.cfg.Calls, m.ID, calls.Diverged, word); err != nil {
				a.cfg.Logger.Debug("cannot report the diverged registry to a node", "peer", m.Name, "err", err)
			}
		})
		if tick.Sleep(ctx, divergedInterval) != nil {
			return
		}
	}
}

func (a *Agent) HandleDiverged(_ context.Context, from layout.NodeID, word divergedNotice) (struct{}, error) {
	a.diverged.mu.Lock()
	defer a.diverged.mu.Unlock()
	if a.diverged.of == nil {
		a.diverged.of = map[layout.NodeID]metadata.Generation{}
	}
	if a.diverged.of[from] != word.Generation {
		a.cfg.Logger.Error("a node's registry has diverged; until you choose which copy to keep, requests for missing objects get 503 and no chunks are deleted", "peer", from)
	}
	a.diverged.of[from] = word.Generation
	return struct{}{}, nil
}

// Diverged returns an error while this node stands aside, or another has records that this
// registry may lack. That ends when the registry no longer has that generation of the node as a member: an
// operator gave its copy up, or removed it.
func (mb *Member) Diverged() error {
	if why := mb.Quarantined(); why != "" {
		return fmt.Errorf("%w: %s", metadata.ErrOtherHistory, why)
	}
	mb.diverged.mu.Lock()
	defer mb.diverged.mu.Unlock()
	if len(mb.diverged.of) == 0 {
		return nil
	}
	servers := mb.registry.Status().Servers
	for node, generation := range mb.diverged.of {
		if slices.ContainsFunc(servers, func(s metadata.Server) bool { return s.Node == node && s.Generation == generation }) {
			return fmt.Errorf("%w: on node %s", metadata.ErrOtherHistory, node)
		}
		delete(mb.diverged.of, node)
	}
	return nil
}
