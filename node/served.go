package node

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// A node without clients of its own, as a new one is, must not take the cluster for idle. While
// it has work that can wait, it asks some of the others.

const (
	servedAge     = time.Second // for which an answer holds
	servedSample  = 16          // nodes that are asked at a time
	servedTimeout = time.Second / 2
)

// served is what a node last heard of the clients of others.
type served struct {
	mu    sync.Mutex
	asked time.Time
	by    layout.NodeID // one that had clients; zero: none
}

// anyServes reports whether this node or another has clients. Nodes of earlier releases do
// not say.
func (n *Node) anyServes(ctx context.Context) bool {
	if !n.requests.quiet() {
		return true
	}
	s := &n.served
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.asked) > servedAge {
		if s.by.IsZero() || n.oneThatServes(ctx, s.by).IsZero() {
			s.by = n.oneThatServes(ctx, n.someOthers()...)
		}
		s.asked = time.Now()
	}
	return !s.by.IsZero()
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

// oneThatServes asks nodes at the same time, and returns one that has clients, or zero.
func (n *Node) oneThatServes(ctx context.Context, nodes ...layout.NodeID) (found layout.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	var first sync.Once
	var asking sync.WaitGroup
	for _, id := range nodes {
		asking.Go(func() {
			if serves, err := ask[bool](ctx, n, id, serviceServes, struct{}{}); err == nil && serves {
				first.Do(func() { found = id })
			}
		})
	}
	asking.Wait()
	return found
}

func (n *Node) handleServes(context.Context, layout.NodeID, struct{}) (bool, error) {
	return !n.requests.quiet(), nil
}
