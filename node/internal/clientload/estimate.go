package clientload

import (
	"cmp"
	"context"
	"math"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/repair"
)

// Speed returns how fast a node can rebuild and copy chunks. nodes is the number of nodes that store data. Speed
// assumes that they all have this node's settings and network link.
func (mo *Monitor) Speed(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed {
	return layout.Speed{
		Rebuild: mo.healLimit(policy, nodes),
		Copy:    mo.yieldingRate(ctx, policy, nodes, repair.CopyStores),
		Link:    mo.cfg.LinkSpeed(),
	}
}

// healLimit returns how many bytes per second one node may read and write for healing, or +Inf if there is no
// limit. A cluster-wide limit in policy is divided equally among the given number of nodes.
func (mo *Monitor) healLimit(policy metadata.RepairPolicy, nodes int) float64 {
	return cmp.Or(float64(policy.BandwidthOr(int64(mo.cfg.HealBandwidth), nodes)), math.Inf(1))
}

// Seconds estimates how long the given number of nodes need to read and write a total of bytes as background work.
// The estimate includes the pauses that the work makes for clients at the current load. stores is the number of
// drives that each step of the work keeps busy.
func (mo *Monitor) Seconds(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, stores int) int64 {
	return int64(math.Round(float64(bytes) / float64(nodes) / mo.yieldingRate(ctx, policy, nodes, stores)))
}

// yieldingRate returns how many bytes per second one node reads and writes for background work that yields to
// clients. The rate is limited by the hardware and by healLimit. It is reduced further according to the current
// client load, unless policy.Hurries gives the work high priority. The arguments are as for Seconds.
func (mo *Monitor) yieldingRate(ctx context.Context, policy metadata.RepairPolicy, nodes, stores int) float64 {
	view := mo.cfg.View()
	hardware := layout.Speed{Link: mo.cfg.LinkSpeed()}.NodeRate(len(view.Stores), len(view.Nodes))
	bandwidth := min(mo.healLimit(policy, nodes), hardware)
	if policy.Hurries {
		return bandwidth
	}
	return 1 / (1/bandwidth + (repair.Slowdown(mo.Load(ctx), stores)-1)/hardware)
}
