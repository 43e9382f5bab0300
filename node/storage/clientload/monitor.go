package clientload

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/repair"
)

// Background work, such as healing, slows down while clients are busy. A node's load is the average number of
// client requests that the node is working on. A request is "late" if it takes clearly longer than usual.
//
// A node that has no clients of its own, such as a new node, must not conclude that the whole cluster is idle.
// While it has background work, it therefore asks a sample of the other nodes for their load.

const (
	sampleAge     = time.Second // how long Load reuses the loads that other nodes have reported before it asks again
	sampleSize    = 16          // number of randomly chosen nodes in a sample
	sampleTimeout = time.Second / 2
)

// Config is what a Monitor needs.
type Config struct {
	Self     layout.NodeID
	Own      *Meter
	Registry *metadata.Raft
	Calls    *calls.Client
	View     func() *layout.View

	HealBandwidth tunable.Value[int64] // this node's configured limit for healing, in bytes per second; 0 if there is no limit
	LinkSpeed     func() float64       // returns the speed of this node's network interface in bytes per second, or 0 if it is unknown
}

// Monitor measures the client load of the whole cluster. It is safe for concurrent use.
type Monitor struct {
	cfg Config
	// the node with the highest count of late requests in the last sample that had any; Clients always asks it
	// again
	slowest atomic.Pointer[layout.NodeID]

	mu      sync.Mutex
	asked   time.Time
	others  float64       // sum of the loads in the last sample
	busiest layout.NodeID // the node with the highest load in the last sample, which Load asks again; zero if all were idle
}

// NewMonitor returns a Monitor.
func NewMonitor(cfg Config) *Monitor { return &Monitor{cfg: cfg} }

// Load estimates the fraction of time, from 0 to 1, in which the cluster is working on client requests. It sums
// the loads of this node and of a sample of the other nodes, because a request on one node also uses the drives of
// the others.
func (mo *Monitor) Load(ctx context.Context) float64 {
	own := mo.cfg.Own.load()
	if own >= 1 {
		return 1
	}
	mo.mu.Lock()
	defer mo.mu.Unlock()
	if time.Since(mo.asked) > sampleAge {
		nodes := mo.sampleNodes()
		if mo.cfg.View().Nodes[mo.busiest].Alive && !slices.Contains(nodes, mo.busiest) {
			nodes = append(nodes, mo.busiest)
		}
		mo.others, mo.busiest = mo.loadOf(ctx, nodes)
		mo.asked = time.Now()
	}
	return min(own+mo.others, 1)
}

// sampleNodes returns up to sampleSize other nodes that are online, chosen at random.
func (mo *Monitor) sampleNodes() (nodes []layout.NodeID) {
	for id, node := range mo.cfg.View().Nodes {
		if node.Alive && id != mo.cfg.Self {
			nodes = append(nodes, id)
		}
	}
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:min(len(nodes), sampleSize)]
}

// loadOf asks the nodes concurrently, and returns the sum of their loads and the node with the highest load.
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

// askLoad returns the load of another node, or 0 if that node does not respond. Before cluster version 7, a node
// reports only whether it has any clients. If it does, its load counts as 1.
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

// clientsRequest is the request of calls.Clients, which asks a node for the load and latency of its client
// requests.
type clientsRequest struct {
	// Disturbs is true if the caller is healing faster than its minimum rate, and so may be slowing down requests.
	// The receiver must then not learn its usual latency from its current requests.
	Disturbs bool `json:"disturbs"`
}

// Clients sums the request statistics of this node and of a sample of the other nodes. Healing uses the result to
// adjust its speed. The other nodes matter because their requests compete with this node's healing for drives and
// network links. The argument `disturbs` is true if this node is healing faster than its minimum rate.
func (mo *Monitor) Clients(ctx context.Context, disturbs bool) repair.Clients {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	request, nodes := clientsRequest{Disturbs: disturbs}, mo.sampleNodes()
	if id := mo.slowest.Load(); id != nil && mo.cfg.View().Nodes[*id].Alive && !slices.Contains(nodes, *id) {
		nodes = append(nodes, *id)
	}
	sum, most := mo.cfg.Own.respond(request, len(mo.cfg.View().Nodes)), 0.0
	for i, c := range fanout.Map(nodes, func(id layout.NodeID) repair.Clients { return mo.askClients(ctx, id, request) }) {
		if sum = sum.Add(c); c.Late > most {
			most = c.Late
			mo.slowest.Store(&nodes[i])
		}
	}
	return sum
}

// askClients returns the request statistics of another node. A node that does not respond is treated as having no
// clients, so that it cannot slow down healing.
func (mo *Monitor) askClients(ctx context.Context, id layout.NodeID, request clientsRequest) repair.Clients {
	c, _ := calls.Ask[repair.Clients](ctx, mo.cfg.Calls, id, calls.Clients, request)
	return c
}

// HandleClients serves calls.Clients, which the Clients method of another node sends.
func (mo *Monitor) HandleClients(_ context.Context, _ layout.NodeID, request clientsRequest) (repair.Clients, error) {
	return mo.cfg.Own.respond(request, len(mo.cfg.View().Nodes)), nil
}
