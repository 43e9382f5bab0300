package clientload

import (
	"cmp"
	"context"
	"math"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/repair"
)

// Speed is how fast each of so many nodes heals, if all are configured like this one.
func (mo *Monitor) Speed(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed {
	return layout.Speed{
		Rebuild: mo.healLimit(policy, nodes),
		Copy:    mo.yieldingRate(ctx, policy, nodes, repair.CopyStores),
		Link:    mo.cfg.LinkSpeed(),
	}
}

// healLimit is how many bytes per second each of so many nodes may read and write, or +Inf.
func (mo *Monitor) healLimit(policy metadata.RepairPolicy, nodes int) float64 {
	return cmp.Or(float64(policy.BandwidthOr(int64(mo.cfg.HealBandwidth), nodes)), math.Inf(1))
}

// Seconds estimates how long so many nodes take to move so many bytes: at the speed of
// their hardware or the repair bandwidth, plus the rests that the current client load calls for. Each piece of the work keeps
// so many stores busy.
func (mo *Monitor) Seconds(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, stores int) int64 {
	return int64(math.Round(float64(bytes) / float64(nodes) / mo.yieldingRate(ctx, policy, nodes, stores)))
}

// yieldingRate is how many bytes a second each of those nodes moves.
func (mo *Monitor) yieldingRate(ctx context.Context, policy metadata.RepairPolicy, nodes, stores int) float64 {
	view := mo.cfg.View()
	hardware := layout.Speed{Link: mo.cfg.LinkSpeed()}.NodeRate(len(view.Stores), len(view.Nodes))
	bandwidth := min(mo.healLimit(policy, nodes), hardware)
	if policy.Hurries {
		return bandwidth
	}
	return 1 / (1/bandwidth + (repair.Slowdown(mo.Load(ctx), stores)-1)/hardware)
}
