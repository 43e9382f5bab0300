package status

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/holds"
)

// Of asks a node for what only it knows.
func (cl *Cluster) Of(ctx context.Context, id layout.NodeID) (Report, error) {
	if id == cl.cfg.Self {
		return cl.Own(), nil
	}
	return calls.Ask[Report](ctx, cl.cfg.Calls, id, calls.Status, struct{}{})
}

// Try returns the status of a node, or nil if it does not respond within calls.StatusTimeout.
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

// ClockOf asks a node for the time on its clock.
func (cl *Cluster) ClockOf(ctx context.Context, node layout.NodeID) (time.Time, error) {
	s, err := cl.Of(ctx, node)
	return s.Clock, err
}

// DrivesOf implements membership.DriveLister.
func (cl *Cluster) DrivesOf(ctx context.Context, node layout.NodeID) *[]datadir.PeerDrive {
	s := cl.Try(ctx, node)
	if s == nil || len(s.Stores) == 0 {
		return nil
	}
	var drives []datadir.PeerDrive
	for _, store := range s.Stores {
		if !store.ID.IsZero() {
			drives = append(drives, datadir.PeerDrive{ID: store.ID, Dir: store.Dir})
		}
	}
	return &drives
}

// OtherKeyUsers lists the members that do not say that they seal with the key that this
// node seals with.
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

// RestoreHeld reports whether any node has the hold that follows a restore. The others are asked
// because a node that has joined since has no hold of its own, and may lead.
func (cl *Cluster) RestoreHeld(ctx context.Context) bool {
	if cl.cfg.Dir.Identity().RestoreHold || holds.VersionsHeld(cl.open.Registry) {
		return true
	}
	return slices.Contains(fanout.Map(cl.open.View.Nodes(), func(node admin.NodeRef) bool {
		if node.ID == cl.cfg.Self {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, holds.Timeout)
		defer cancel()
		s, err := cl.Of(ctx, node.ID)
		return err == nil && s.RestoreHold
	}), true)
}
