package node

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/repair"
)

// A node without clients of its own, as a new one is, must not take the cluster for idle. While
// it has work that can wait, it asks some of the others.

const (
	servedAge     = time.Second // for which an answer holds
	servedSample  = 16          // nodes that are asked at a time
	servedTimeout = time.Second / 2
)

// served is the client load of this node, and what it last heard of that of others.
type served struct {
	own loadMeter

	mu      sync.Mutex
	asked   time.Time
	others  float64       // sum of the loads of the nodes that were asked
	busiest layout.NodeID // of those; zero: none had any load
}

// clientLoad is the share of the time in which the cluster works for clients, from 0 to 1.
// A request on one node uses the drives of others, so the loads of the nodes add up.
func (n *Node) clientLoad(ctx context.Context) float64 {
	s := &n.served
	own := s.own.load()
	if own >= 1 {
		return 1
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.asked) > servedAge {
		nodes := n.someOthers()
		if n.currentView().Nodes[s.busiest].Alive && !slices.Contains(nodes, s.busiest) {
			nodes = append(nodes, s.busiest)
		}
		s.others, s.busiest = n.loadOf(ctx, nodes)
		s.asked = time.Now()
	}
	return min(own+s.others, 1)
}

// yieldingSeconds estimates how long so many nodes take to move so many bytes: at the speed of
// their hardware or the repair bandwidth, plus the rests that the current client load calls for. Each piece of the work keeps
// so many stores busy.
func (n *Node) yieldingSeconds(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, stores int) int64 {
	return int64(math.Round(float64(bytes) / float64(nodes) / n.yieldingRate(ctx, policy, nodes, stores)))
}

// yieldingRate is how many bytes a second each of those nodes moves.
func (n *Node) yieldingRate(ctx context.Context, policy metadata.RepairPolicy, nodes, stores int) float64 {
	view := n.currentView()
	hardware := layout.Speed{Link: n.linkSpeed()}.NodeRate(len(view.Stores), len(view.Nodes))
	bandwidth := min(n.healLimit(policy, nodes), hardware)
	if policy.Hurries {
		return bandwidth
	}
	return 1 / (1/bandwidth + (repair.Slowdown(n.clientLoad(ctx), stores)-1)/hardware)
}

// someOthers is a random sample of the other nodes that are alive.
func (n *Node) someOthers() (nodes []layout.NodeID) {
	for id, node := range n.currentView().Nodes {
		if node.Alive && id != n.id {
			nodes = append(nodes, id)
		}
	}
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:min(len(nodes), servedSample)]
}

// loadOf asks nodes at the same time, and returns the sum of their loads and the busiest of them.
func (n *Node) loadOf(ctx context.Context, nodes []layout.NodeID) (sum float64, busiest layout.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	loads := fanout.Map(nodes, func(id layout.NodeID) float64 { return n.askLoad(ctx, id) })
	most := 0.0
	for i, load := range loads {
		if sum += load; load > most {
			most, busiest = load, nodes[i]
		}
	}
	return sum, busiest
}

// askLoad returns the load of another node, or 0 if it does not respond. Before Version7 a node
// only says whether it has clients, which then count as full load.
func (n *Node) askLoad(ctx context.Context, id layout.NodeID) float64 {
	if n.registry.Knows(metadata.Version7) {
		load, _ := ask[float64](ctx, n, id, serviceLoad, struct{}{})
		return load
	}
	if serves, _ := ask[bool](ctx, n, id, serviceServes, struct{}{}); serves {
		return 1
	}
	return 0
}

func (n *Node) handleLoad(context.Context, layout.NodeID, struct{}) (float64, error) {
	return n.served.own.load(), nil
}

func (n *Node) handleServes(context.Context, layout.NodeID, struct{}) (bool, error) {
	return !n.requests.quiet(), nil
}
