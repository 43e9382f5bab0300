package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/repair"
)

// maxHealMemory is enough to keep the drives and a fast link of one node busy.
const maxHealMemory = 128 << 20

// healMemory is how much of payload_memory healing may borrow, however many drives the node has.
func (c Config) healMemory() int64 { return min(int64(c.PayloadMemory)<<20/4, maxHealMemory) }

// clientsRequest asks a node how its clients are doing.
type clientsRequest struct {
	// Disturbs says that the asker heals faster than its minimum, so that latency is not as usual.
	Disturbs bool `json:"disturbs"`
}

// slowestNode is the node that had the most late requests when it was last asked.
type slowestNode struct{ atomic.Pointer[layout.NodeID] }

// clients describes the clients of this node and of a sample of the others, whose requests use the
// same drives and links.
func (n *Node) clients(ctx context.Context, disturbs bool) repair.Clients {
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	request, nodes := clientsRequest{Disturbs: disturbs}, n.someOthers()
	if id := n.slowest.Load(); id != nil && n.currentView().Nodes[*id].Alive && !slices.Contains(nodes, *id) {
		nodes = append(nodes, *id)
	}
	sum, most := n.ownClients(request), 0.0
	for i, c := range fanout.Map(nodes, func(id layout.NodeID) repair.Clients { return n.askClients(ctx, id, request) }) {
		if sum = sum.Add(c); c.Late > most {
			most = c.Late
			n.slowest.Store(&nodes[i])
		}
	}
	return sum
}

// askClients counts a node that does not respond as one without clients, so that it cannot slow down healing.
func (n *Node) askClients(ctx context.Context, id layout.NodeID, request clientsRequest) repair.Clients {
	c, err := ask[repair.Clients](ctx, n, id, serviceClients, request)
	if errors.Is(err, peer.ErrUnknownService) { // an earlier release
		return repair.ClientsAt(n.askLoad(ctx, id))
	}
	return c
}

func (n *Node) handleClients(_ context.Context, _ layout.NodeID, request clientsRequest) (repair.Clients, error) {
	return n.ownClients(request), nil
}

func (n *Node) ownClients(request clientsRequest) repair.Clients {
	var disturbed time.Duration
	if request.Disturbs { // until the asker is likely to have asked again
		disturbed = 2500 * time.Millisecond * time.Duration(1+len(n.currentView().Nodes)/(servedSample+2))
	}
	return n.served.own.clients(disturbed)
}

// prefetchRequest names chunks of a drive that are about to be read.
type prefetchRequest struct {
	Store  layout.StoreID  `json:"store"`
	Chunks []prefetchChunk `json:"chunks"`
}

type prefetchChunk struct {
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
}

// prefetch has a drive of any node read chunks ahead.
func (n *Node) prefetch(ctx context.Context, store layout.StoreID, ids []layout.ChunkID) error {
	if s, ours := n.localStore(store); ours {
		done := make(chan struct{})
		go func() {
			defer close(done)
			s.Prefetch(ctx, ids)
		}()
		select {
		case <-done:
		case <-ctx.Done(): // a hung drive must not stop the healing of others
		}
		return ctx.Err()
	}
	request := prefetchRequest{Store: store}
	for _, id := range ids {
		request.Chunks = append(request.Chunks, prefetchChunk{id.Attempt, id.Index})
	}
	_, err := ask[struct{}](ctx, n, n.currentView().Stores[store].Node, serviceAhead, request)
	return err
}

func (n *Node) handlePrefetch(ctx context.Context, _ layout.NodeID, request prefetchRequest) (struct{}, error) {
	if len(request.Chunks) > repair.MaxPrefetchChunks {
		return struct{}{}, fmt.Errorf("cannot prefetch %d chunks; the maximum is %d", len(request.Chunks), repair.MaxPrefetchChunks)
	}
	if s, ours := n.localStore(request.Store); ours {
		ids := make([]layout.ChunkID, len(request.Chunks))
		for i, c := range request.Chunks {
			ids[i] = layout.ChunkID{Attempt: c.Attempt, Index: c.Index}
		}
		s.Prefetch(ctx, ids)
	}
	return struct{}{}, nil
}

// healLimits adds a gauge for each thing that can limit healing.
func (m *metrics) healLimits(n *Node) {
	for limit := repair.LimitPaused; limit <= repair.LimitHardware; limit++ {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "partstore_heal_limited",
			Help:        "1 for what limits healing, moves and re-encoding on this node now: paused, bandwidth, concurrency, clients, memory or hardware. All are 0 if there is no such work.",
			ConstLabels: prometheus.Labels{"by": limit.String()},
		}, func() float64 {
			if n.making.Limit() == limit {
				return 1
			}
			return 0
		}))
	}
}
