package node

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
)

// A node that stands aside with another history tells the others. While they know of
// it, they cannot know what is absent: it may have the record. So they answer 503
// instead of "not found", and delete no chunks for want of a record.
//
// It is kept in memory. A node that starts while the one that stands aside is down
// does not know.

// splits are the registries that have another history, by their nodes.
type splits struct {
	mu sync.Mutex
	of map[layout.NodeID]metadata.Generation
}

// splitInterval is how often a node says that it stands aside.
const splitInterval = time.Second

type splitWord struct {
	Generation metadata.Generation `json:"generation"` // of the registry
}

// tellSplit tells all others, until ctx ends.
func (n *Node) tellSplit(ctx context.Context) {
	word := splitWord{n.formation.identity().CurrentGeneration()}
	for {
		fanout.Each(n.gossip.Members(), func(_ int, m cluster.Member) {
			if m.ID == n.id || m.Cluster != n.formation.cluster() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, statusTimeout)
			defer cancel()
			if _, err := ask[struct{}](ctx, n, m.ID, serviceSplit, word); err != nil {
				n.log.Debug("cannot report the diverged registry to a node", "peer", m.Name, "err", err)
			}
		})
		if tick.Sleep(ctx, splitInterval) != nil {
			return
		}
	}
}

func (n *Node) handleSplit(_ context.Context, from layout.NodeID, word splitWord) (struct{}, error) {
	n.splits.mu.Lock()
	defer n.splits.mu.Unlock()
	if n.splits.of == nil {
		n.splits.of = map[layout.NodeID]metadata.Generation{}
	}
	if n.splits.of[from] != word.Generation {
		n.log.Error("a node's registry has diverged; until you choose which copy to keep, requests for missing objects get 503 and no chunks are deleted", "peer", from)
	}
	n.splits.of[from] = word.Generation
	return struct{}{}, nil
}

// split returns an error while this node stands aside, or another has records that this
// registry may lack. That ends when the registry no longer has that generation of the node as a member: an
// operator gave its copy up, or removed it.
func (n *Node) split() error {
	if why := n.otherHistory(); why != "" {
		return fmt.Errorf("%w: %s", metadata.ErrOtherHistory, why)
	}
	n.splits.mu.Lock()
	defer n.splits.mu.Unlock()
	if len(n.splits.of) == 0 || !n.isOpen() {
		return nil
	}
	servers := n.registry.Status().Servers
	for node, generation := range n.splits.of {
		if slices.ContainsFunc(servers, func(s metadata.Server) bool { return s.Node == node && s.Generation == generation }) {
			return fmt.Errorf("%w: on node %s", metadata.ErrOtherHistory, node)
		}
		delete(n.splits.of, node)
	}
	return nil
}

// orphanRecords says of no chunk that it may go while somebody may have its record.
type orphanRecords struct {
	*metadata.Raft
	split func() error
}

// Collectable implements repair.Records.
func (r orphanRecords) Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	if err := r.split(); err != nil {
		return nil, err
	}
	return r.Raft.Collectable(ctx, attempts)
}
