package node

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Repair implements admin.Service.
func (o operator) Repair(context.Context) (admin.RepairPolicy, error) {
	p, err := o.registry.RepairPolicy()
	return admin.RepairPolicy{
		Paused: p.Paused, Hurries: p.Hurries,
		BytesPerSecond: p.Bandwidth, TotalBytesPerSecond: p.Total, ChunksAtOnce: p.AtOnce, Nodes: o.currentView().Holding(),
	}, err
}

// ChangeRepair implements admin.Service.
func (o operator) ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error {
	return o.registry.ChangeRepair(ctx, metadata.RepairChange{Verb: verb, Limit: limit, Node: o.id})
}
