package clientload

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/repair"
)

// A node without clients of its own, as a new one is, must not take the cluster for idle. While
// it has work that can wait, it asks some of the others.

const (
	sampleAge     = time.Second // for which an answer holds
	sampleSize    = 16          // nodes that are asked at a time
	sampleTimeout = time.Second / 2
)

// Config is what a Monitor needs.
type Config struct {
	Self     layout.NodeID
	Own      *Meter
	Registry *metadata.Raft
	Calls    *calls.Client
	View     func() *layout.View

	HealBandwidth int            // the setting, in bytes per second; 0 if there is no limit
	LinkSpeed     func() float64 // of this node's network interface, in bytes per second; 0 if unknown
}

// Monitor measures the client load of the whole cluster. It is safe for concurrent use.
type Monitor struct {
	cfg     Config
	slowest atomic.Pointer[layout.NodeID] // the node that had the most late requests when it was last asked

	mu      sync.Mutex
	asked   time.Time
	others  float64       // the sum of the loads of the nodes that were asked
	busiest layout.NodeID // the one of them with the highest load; zero if none had any
}

// NewMonitor returns a Monitor.
func NewMonitor(cfg Config) *Monitor { return &Monitor{cfg: cfg} }

// Load is the share of the time in which the cluster works for clients, from 0 to 1.
// A request on one node uses the drives of others, so the loads of the nodes add up.
func (mo *Monitor) Load(ctx context.Context) float64 {
	own := mo.cfg.Own.load()
	if own >= 1 {
		return 1
	}
	mo.mu.Lock()
	defer mo.mu.Unlock()
	if time.Since(mo.asked) > sampleAge {
		nodes := mo.someOthers()
		if mo.cfg.View().Nodes[mo.busiest].Alive && !slices.Contains(nodes, mo.busiest) {
			nodes = append(nodes, mo.busiest)
		}
		mo.others, mo.busiest = mo.loadOf(ctx, nodes)
		mo.asked = time.Now()
	}
	return min(own+mo.others, 1)
}

// someOthers is a random sample of the other nodes that are alive.
func (mo *Monitor) someOthers() (nodes []layout.NodeID) {
	for id, node := range mo.cfg.View().Nodes {
		if node.Alive && id != mo.cfg.Self {
			nodes = append(nodes, id)
		}
	}
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:min(len(nodes), sampleSize)]
}

// loadOf asks nodes at the same time, and returns the sum of their loads and the busiest of them.
func (mo *Monitor) loadOf(ctx context.Context, nodes []layout.NodeID) (sum float64, busiest layout.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	loads := fanout.Map(nodes, func(id layout.NodeID) float64 { return mo.askLoad(ctx, id) })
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
func (mo *Monitor) askLoad(ctx context.Context, id layout.NodeID) float64 {
	if mo.cfg.Registry.Knows(metadata.Version7) {
		load, _ := calls.Ask[float64](ctx, mo.cfg.Calls, id, calls.Load, struct{}{})
		return load
	}
	if serves, _ := calls.Ask[bool](ctx, mo.cfg.Calls, id, calls.Serves, struct{}{}); serves {
		return 1
	}
	return 0
}

// clientsRequest asks a node how its clients are doing.
type clientsRequest struct {
	// Disturbs says that the asker heals faster than its minimum, so that latency is not as usual.
	Disturbs bool `json:"disturbs"`
}

// Clients describes the clients of this node and of a sample of the others, whose requests use the
// same drives and links.
func (mo *Monitor) Clients(ctx context.Context, disturbs bool) repair.Clients {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	request, nodes := clientsRequest{Disturbs: disturbs}, mo.someOthers()
	if id := mo.slowest.Load(); id != nil && mo.cfg.View().Nodes[*id].Alive && !slices.Contains(nodes, *id) {
		nodes = append(nodes, *id)
	}
	sum, most := mo.cfg.Own.answer(request, len(mo.cfg.View().Nodes)), 0.0
	for i, c := range fanout.Map(nodes, func(id layout.NodeID) repair.Clients { return mo.askClients(ctx, id, request) }) {
		if sum = sum.Add(c); c.Late > most {
			most = c.Late
			mo.slowest.Store(&nodes[i])
		}
	}
	return sum
}

// askClients counts a node that does not respond as one without clients, so that it cannot slow down healing.
func (mo *Monitor) askClients(ctx context.Context, id layout.NodeID, request clientsRequest) repair.Clients {
	c, err := calls.Ask[repair.Clients](ctx, mo.cfg.Calls, id, calls.Clients, request)
	if errors.Is(err, peer.ErrUnknownService) { // an earlier release
		return repair.ClientsAt(mo.askLoad(ctx, id))
	}
	return c
}

// HandleClients serves calls.Clients.
func (mo *Monitor) HandleClients(_ context.Context, _ layout.NodeID, request clientsRequest) (repair.Clients, error) {
	return mo.cfg.Own.answer(request, len(mo.cfg.View().Nodes)), nil
}
