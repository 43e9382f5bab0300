package plan

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// maintenanceTries bounds how often a request is checked while other requests overtake it.
const maintenanceTries = 3

// StartMaintenanceEndpoint serves admin.StartMaintenance.
func (p *Planner) StartMaintenanceEndpoint() admin.Binding {
	return admin.StartMaintenance.Handle(p.startMaintenance)
}

// EndMaintenanceEndpoint serves admin.EndMaintenance.
func (p *Planner) EndMaintenanceEndpoint() admin.Binding {
	return admin.EndMaintenance.Handle(p.endMaintenance)
}

func (p *Planner) startMaintenance(ctx context.Context, q admin.MaintenanceRequest) (m admin.Maintenance, err error) {
	if q.For < time.Second || q.For > metadata.MaxMaintenance {
		return m, fmt.Errorf("%w: the maintenance must last between 1s and %.0fh, such as 4h", admin.ErrInvalid, metadata.MaxMaintenance.Hours())
	}
	for range maintenanceTries {
		if m, err = p.tryMaintenance(ctx, q); !errors.Is(err, metadata.ErrMembersChanged) {
			break
		}
	}
	return m, err
}

func (p *Planner) tryMaintenance(ctx context.Context, q admin.MaintenanceRequest) (m admin.Maintenance, err error) {
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return m, err
	}
	if err := p.Registry.Require(metadata.Version9); err != nil {
		return m, err
	}
	now := p.Now().UTC().Truncate(time.Microsecond) // as the registry stores it
	m.Until = now.Add(q.For)
	if m.Stop, err = p.checkStop(ctx, t, []layout.NodeID{q.Node}, now); err != nil || q.DryRun {
		return m, err
	}
	if len(m.Stop.Problems) > 0 && !q.AllowDowntime {
		return m, fmt.Errorf("%w: %s; to accept that, add --override allow-downtime", admin.ErrMargin, strings.Join(m.Stop.Problems, "; "))
	}
	err = p.Registry.SetMaintenance(ctx, metadata.Maintenance{Node: q.Node, Now: now, Others: t.NodesInMaintenance(now), Until: m.Until})
	m.Done = err == nil
	return m, err
}

func (p *Planner) endMaintenance(ctx context.Context, node layout.NodeID) (admin.None, error) {
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.None{}, err
	}
	if !isMember(t, node) {
		return admin.None{}, fmt.Errorf("%w: node %s", admin.ErrNotFound, node)
	}
	return admin.None{}, p.Registry.SetMaintenance(ctx, metadata.Maintenance{Node: node, Now: p.Now()})
}
