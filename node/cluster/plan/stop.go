package plan

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// JudgeStop evaluates what would happen if the nodes were stopped together. If a node is unknown, the error
// wraps admin.ErrNotFound.
func (p *Planner) JudgeStop(ctx context.Context, stop []layout.NodeID) (admin.StopVerdict, error) {
	topology, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.StopVerdict{}, err
	}
	return p.checkStop(ctx, topology, stop, p.Now())
}

// checkStop also counts the nodes in maintenance as stopped, because they may stop at any time.
func (p *Planner) checkStop(ctx context.Context, topology metadata.Topology, stop []layout.NodeID, now time.Time) (v admin.StopVerdict, err error) {
	for _, id := range stop {
		if !isMember(topology, id) {
			return v, fmt.Errorf("%w: node %s", admin.ErrNotFound, id)
		}
	}
	members, nodes, err := p.Members(ctx)
	if err != nil {
		return v, err
	}
	var stopping []layout.DriveID
	for i, n := range nodes {
		// The maintenances must be those of this topology, because a new one is recorded only if there are no others.
		nodes[i].MaintenanceUntil = topology.MaintenanceEnd(n.ID, now)
		for _, s := range n.Stores {
			if slices.Contains(stop, n.ID) || !nodes[i].MaintenanceUntil.IsZero() {
				stopping = append(stopping, s.ID)
			}
		}
	}
	f, err := p.facts(ctx, topology, nodes, p.Registry.PartTallies)
	if err != nil {
		return v, err
	}
	f.Members, f.Leader = members.Facts(nodes)
	f.Unresponsive = p.testDrives(ctx, nodes, stopping)
	return f.JudgeStop(ctx, stop)
}

func isMember(t metadata.Topology, id layout.NodeID) bool {
	return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == id })
}

// JudgeStop reports what the stop of some nodes, and of all in maintenance, would make worse.
func (f Facts) JudgeStop(ctx context.Context, stop []layout.NodeID) (admin.StopVerdict, error) {
	v, err := f.Judge(ctx, safety.Stop{Nodes: stop})
	return admin.StopVerdict{
		Margin: v.Outlook.Spare, Voters: v.Quorum.Working(), Majority: v.Quorum.Needed(), Problems: append([]string{}, v.Reasons...),
		Unchecked: v.Unchecked, SharedHardware: admin.SharingOf(f.Nodes) != nil,
	}, err
}
