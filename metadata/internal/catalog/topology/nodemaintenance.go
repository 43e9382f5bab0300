package topology

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxMaintenance is the longest maintenance that one request can announce. Maintenance is a planned outage of a
// node. Until it ends, the cluster does not rebuild the node's data on other drives.
const MaxMaintenance = 72 * time.Hour

// maintenanceSkew is the tolerated clock difference between the node that set the end of a maintenance and the
// node that checks it.
const maintenanceSkew = time.Hour

// MaintenanceDetails describes a node's latest maintenance.
type MaintenanceDetails struct {
	Restarts         bool      `json:",omitzero"` // it is the node's turn in a rolling restart
	MaintenanceSince time.Time `json:",omitzero"` // zero if it began below cluster version 12
}

func (d *MaintenanceDetails) code(c *codec.Coder) {
	txn.CodeFlag12(&d.Restarts, c)
	txn.CodeEnd(c, &d.MaintenanceSince, func(since *time.Time, c *codec.Coder) { c.Time(since) })
}

// InMaintenance reports whether the node is in maintenance at a wall-clock time. If the end of the maintenance is
// further ahead than MaxMaintenance plus maintenanceSkew, it must have been set with a wrong clock. InMaintenance
// then returns false, so that the mistake cannot delay a rebuild for years.
func (m Member) InMaintenance(now time.Time) bool {
	return now.Before(m.MaintenanceUntil) && m.MaintenanceUntil.Sub(now) <= MaxMaintenance+maintenanceSkew
}

// NodesInMaintenance returns the nodes that are in maintenance at a wall-clock time.
func (t Topology) NodesInMaintenance(now time.Time) (nodes []layout.NodeID) {
	for _, m := range t.Members {
		if m.InMaintenance(now) {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes
}

// MaintenanceEnd returns when the maintenance of a node ends, or zero if it is in none at a wall-clock time.
func (t Topology) MaintenanceEnd(node layout.NodeID, now time.Time) time.Time {
	for _, m := range t.Members {
		if m.ID == node && m.InMaintenance(now) {
			return m.MaintenanceUntil
		}
	}
	return time.Time{}
}

// Maintenance starts, changes or ends the maintenance of a node.
type Maintenance struct {
	Node    layout.NodeID
	Now     time.Time       // the wall-clock time of the node that proposes the command
	Others  []layout.NodeID // nodes that the proposer counted as down when it checked that stopping Node is safe
	Until   time.Time       // when the maintenance ends; zero ends it now
	Restart bool            // it is the node's turn in a rolling restart
}

// SetMaintenance starts, changes or ends the maintenance of a node.
//
// Before it starts or changes a maintenance, the caller checks that the cluster tolerates the outage of x.Node
// together with x.Others. SetMaintenance returns ErrMembersChanged if a node other than these is in maintenance,
// because that check is then out of date. Otherwise, two concurrent requests for different nodes could both
// succeed, each assuming that the other node stays up.
func (r *Catalog) SetMaintenance(ctx context.Context, x Maintenance) error {
	hasFields := !x.Until.IsZero() && r.db.Replica.Knows(txn.Version12)
	if !hasFields {
		x.Until = x.markedEnd()
	}
	return r.db.Do(ctx, &SetMaintenance{Request: layout.NewRequestID(), Maintenance: x, HasFields: hasFields})
}

// SetMaintenance is the command that applies a Maintenance.
type SetMaintenance struct {
	Request layout.RequestID
	Maintenance
	HasFields bool // false if Until stands for Restart
}

func (*SetMaintenance) CommandKind() txn.Kind { return txn.KindSetMaintenance }
func (x *SetMaintenance) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Node[:])
	c.Time(&x.Now)
	codec.List(c, &x.Others, txn.MaxDrives, func(id *layout.NodeID, c *codec.Coder) { c.Fixed(id[:]) })
	txn.CodeEnd(c, &x.Until, codeMaintenanceEnd)
	if txn.CodeEnd(c, &x.HasFields, txn.CodeFlag12); x.HasFields {
		c.Bool(&x.Restart)
	}
}

func codeMaintenanceEnd(until *time.Time, c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Time(until)
}

func (x *SetMaintenance) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		member, known := m.Members[x.Node]
		member.MaintenanceDetails = x.details(member, m.usesMarks())
		member.MaintenanceUntil = x.Until
		starts := !x.Until.IsZero()
		if !known || starts && !member.InMaintenance(x.Now) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		for id, other := range m.Members {
			if starts && id != x.Node && other.InMaintenance(x.Now) && !slices.Contains(x.Others, id) {
				return txn.Refuse(txn.ErrMembersChanged), nil
			}
		}
		m.Meta.TopologyVersion++
		return txn.Result{}, m.putMember(member)
	})
}

// details returns what the member's row says about the maintenance afterwards.
func (x *SetMaintenance) details(before Member, usesMarks bool) MaintenanceDetails {
	d := MaintenanceDetails{Restarts: x.HasFields && x.Restart || !x.HasFields && hasRestartMark(x.Until)}
	switch {
	case x.Until.IsZero():
		return MaintenanceDetails{}
	case usesMarks:
	case before.InMaintenance(x.Now):
		d.MaintenanceSince = before.MaintenanceSince
	default:
		d.MaintenanceSince = x.Now
	}
	return d
}
