package status

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// Of returns the Report of the node with the given ID. A Report is a node's description of its own state. Of calls
// the node over the network, unless the ID is this node's own.
func (cl *Cluster) Of(ctx context.Context, id layout.NodeID) (Report, error) {
	if id == cl.cfg.Self {
		return cl.Own(), nil
	}
	return calls.Ask[Report](ctx, cl.cfg.Calls, id, calls.Status, struct{}{})
}

// Try is like Of, but returns nil if the call fails or takes longer than calls.StatusTimeout.
func (cl *Cluster) Try(ctx context.Context, id layout.NodeID) *Report {
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
	defer cancel()
	s, err := cl.Of(ctx, id)
	if err != nil {
		cl.cfg.Logger.Debug("cannot get the status of a node", "peer", id, "err", err)
		return nil
	}
	return &s
}

// ClockOf returns the current time on the wall clock of a node. The time is zero if the node runs an old release
// that does not report it.
func (cl *Cluster) ClockOf(ctx context.Context, node layout.NodeID) (time.Time, error) {
	if node == cl.cfg.Self { // a whole report takes locks, whose holders may be waiting for the time
		return cl.cfg.Now(), nil
	}
	s, err := cl.Of(ctx, node)
	return s.Clock, err
}

// DrivesOf returns the ID and directory of each drive of a node. It returns nil if the node does not respond or
// reports no drives. It implements membership.DriveLister.
func (cl *Cluster) DrivesOf(ctx context.Context, node layout.NodeID) *[]datadir.PeerDrive {
	s := cl.Try(ctx, node)
	if s == nil || len(s.Drives) == 0 {
		return nil
	}
	cl.hardware.Store(node, s.Hardware) // so that its disks are known if it fails before anyone asks for the status
	var drives []datadir.PeerDrive
	for _, drive := range s.Drives {
		if !drive.ID.IsZero() {
			drives = append(drives, datadir.PeerDrive{ID: drive.ID, Dir: drive.Dir})
		}
	}
	return &drives
}

// OtherKeyUsers returns the members that use a different key-encryption key than this node does to encrypt new
// secrets in the registry. Members that do not respond are included, because their key is unknown.
func (cl *Cluster) OtherKeyUsers(ctx context.Context) (others []admin.NodeRef) {
	servers := cl.open.Registry.Status().Servers
	same := fanout.Map(servers, func(server metadata.Server) bool {
		s := cl.Try(ctx, server.Node)
		return s != nil && s.Seals == cl.cfg.Ring.First()
	})
	for i, server := range servers {
		if !same[i] {
			others = append(others, cl.open.View.Ref(server.Node))
		}
	}
	return others
}
