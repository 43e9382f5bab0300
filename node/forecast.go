package node

import (
	"cmp"
	"context"
	"math"
	"net"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/links"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/repair"
)

// tallies are those of the last census.
func (n *Node) tallies() []layout.Tally {
	if c := n.census.Load(); c != nil {
		return c.tallies
	}
	return nil
}

// forecast plans the moves that are left.
func (n *Node) forecast(f *layout.Fleet, t metadata.Topology) layout.Forecast {
	return f.Forecast(t.Groups, n.cfg.Rebalance == "on")
}

// usableCache keeps the usable space of a large cluster, so that status can be polled.
type usableCache struct {
	mu     sync.Mutex
	usable *admin.Usable
	until  time.Time
}

// With more than smallCluster groups, a result is kept for forecastRest times as long as it took.
const smallCluster, forecastRest = 256, 20

// usable returns nil while the cluster forms.
func (n *Node) usable(t metadata.Topology, nodes []admin.Node) *admin.Usable {
	if t.Scheme().Data == 0 {
		return nil
	}
	c := &n.usableCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if began := time.Now(); !began.Before(c.until) {
		c.usable = admin.UsableOf(n.forecast(plan.Fleet(t, nodes, n.tallies()), t), nodes)
		if len(t.Groups) > smallCluster {
			c.until = time.Now().Add(forecastRest * time.Since(began))
		}
	}
	return c.usable
}

// speed is how fast each of so many nodes heals, if all are configured like this one.
func (n *Node) speed(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed {
	return layout.Speed{
		Rebuild: n.healLimit(policy, nodes),
		Copy:    n.yieldingRate(ctx, policy, nodes, repair.CopyStores),
		Link:    n.linkSpeed(),
	}
}

// healLimit is how many bytes per second each of so many nodes may read and write, or +Inf.
func (n *Node) healLimit(policy metadata.RepairPolicy, nodes int) float64 {
	return cmp.Or(float64(policy.BandwidthOr(int64(n.cfg.HealBandwidth), nodes)), math.Inf(1))
}

// linkSpeed is the bytes per second of the interface at which other nodes reach this one, or 0 if unknown.
func (n *Node) linkSpeed() float64 {
	if n.gossip == nil {
		return 0
	}
	self, _ := n.gossip.Member(n.id)
	return links.InterfaceSpeed(net.ParseIP(self.Host))
}

// keepFree has each drive refuse uploads that would take the space of the slots that are moving to it,
// or the reserve for healing.
func (n *Node) keepFree() {
	if !n.isOpen() {
		return
	}
	t, _ := n.registry.LocalTopology()
	chunks := map[layout.StoreID]int{}
	for _, s := range n.stores.open() {
		chunks[s.ID()] = s.Usage().Chunks
	}
	pending := plan.Pending(t.Groups, n.tallies(), chunks)
	for _, s := range n.stores.open() {
		bytes := pending[s.ID()]
		if registered, _ := t.Store(s.ID()); layout.Heals(t.Groups, len(t.Stores)) {
			bytes += layout.HealReserve(registered.CapacityBytes)
		}
		s.KeepFree(bytes)
	}
}
