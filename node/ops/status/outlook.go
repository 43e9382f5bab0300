package status

import (
	"context"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/rebuildwait"
)

// RebuildOutlook asks all nodes how the rebuild is going. That is unknown without a leader.
func (cl *Cluster) RebuildOutlook(ctx context.Context) (o rebuildwait.Outlook, known bool) {
	leader := cl.open.Registry.Status().Leader
	if leader.IsZero() {
		return o, false
	}
	pending := cl.pending(ctx)
	topology, _ := cl.open.Registry.LocalTopology()
	s := admin.Status{Leader: new(cl.open.View.Ref(leader))}
	o.Nodes = cl.nodesIn(ctx, topology)
	o.Stuck = cl.addForecast(ctx, &s, topology, o.Nodes, pending)
	o.Rebuilds = s.Rebuilds
	o.AwaitingData = pending.awaitingData(topology) != nil
	return o, true
}
