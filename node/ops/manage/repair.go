package manage

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Repair returns the healing settings.
func (o *Operator) Repair(context.Context) (admin.RepairPolicy, error) {
	p, err := o.Registry.RepairPolicy()
	return admin.RepairPolicy{
		Paused: p.Paused, Hurries: p.Hurries,
		BytesPerSecond: p.Bandwidth, TotalBytesPerSecond: p.Total, ChunksAtOnce: p.AtOnce, Nodes: o.Holders.View().Holding(),
	}, err
}

// ChangeRepair changes the healing settings of all nodes.
func (o *Operator) ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error {
	return o.Registry.ChangeRepair(ctx, metadata.RepairChange{Verb: verb, Limit: limit, Node: o.Self})
}
