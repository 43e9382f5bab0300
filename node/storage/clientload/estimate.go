package clientload

import (
	"cmp"
	"context"
	"math"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/storage/repair"
)

// The methods in this file estimate the speed of background work, for the forecasts that operators see. They share
// three parameters:
//
//   - `policy` holds the cluster-wide bandwidth limit and priority that an operator has set for that work.
//   - `nodes` is the number of nodes that store data.
//   - `stores` is the number of drives that are busy while one chunk is processed, such as two when a chunk is
//     copied.

// Speed estimates how fast a node can rebuild and copy chunks. The estimate assumes that all nodes have this
// node's settings and network link.
func (mo *Monitor) Speed(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed {
	return layout.Speed{
		Rebuild: mo.healLimit(policy, nodes),
		Copy:    mo.yieldingRate(ctx, policy, nodes, repair.CopyDrives),
		Link:    mo.cfg.LinkSpeed(),
	}
}

// healLimit returns how many bytes per second one node may read and write for healing, or +Inf if there is no
// limit. A per-node limit in policy overrides this node's own setting. If policy also has a limit for the whole
// cluster, the result is at most an equal share of that limit.
func (mo *Monitor) healLimit(policy metadata.RepairPolicy, nodes int) float64 {
	return cmp.Or(float64(policy.BandwidthOr(mo.cfg.HealBandwidth.Get(), nodes)), math.Inf(1))
}

// Seconds estimates how long the nodes together need to read and write the given number of bytes as background
// work. The estimate includes the pauses that the work makes for clients at the current load.
func (mo *Monitor) Seconds(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, drives int) int64 {
	return int64(math.Round(float64(bytes) / float64(nodes) / mo.yieldingRate(ctx, policy, nodes, drives)))
}

// yieldingRate returns how many bytes per second one node reads and writes for background work that pauses to make
// way for clients. The rate is limited by the hardware and by healLimit. It is reduced further according to the
// current client load, unless an operator has given the work high priority (policy.Hurries).
func (mo *Monitor) yieldingRate(ctx context.Context, policy metadata.RepairPolicy, nodes, drives int) float64 {
	view := mo.cfg.View()
	hardware := layout.Speed{Link: mo.cfg.LinkSpeed()}.NodeRate(len(view.Drives), len(view.Nodes))
	bandwidth := min(mo.healLimit(policy, nodes), hardware)
	if policy.Hurries {
		return bandwidth
	}
	return 1 / (1/bandwidth + (repair.Slowdown(mo.Load(ctx), drives)-1)/hardware)
}
