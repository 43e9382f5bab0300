package status

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/control"
)

// This file describes a node to the leader's controller and to the raiser of the cluster version.

// ForController asks a node about its drives.
func (cl *Cluster) ForController(ctx context.Context, node layout.NodeID) (control.Report, error) {
	s, err := cl.Of(ctx, node)
	r := control.Report{Fenced: s.Fenced, Missing: s.Missing, Free: map[layout.DriveID]int64{}, Starting: len(s.Drives) == 0}
	// A removed node cannot finish its start or heal, so its drives stay out until it is a member again.
	isMember := slices.ContainsFunc(cl.open.Registry.Status().Servers, func(s metadata.Server) bool { return s.Node == node })
	r.Starting = r.Starting || !isMember
	r.Spaces = s.Spaces()
	r.Disks = disksIn(s)
	r.Replaces = map[layout.DriveID]layout.DriveID{}
	// A node whose registry hangs cannot heal, so it must lose its slots like a node that is down.
	hangs := s.RegistryStalled && s.Fault != ""
	for _, x := range s.Drives {
		r.Free[x.ID] = x.FreeBytes
		r.Replaces[x.ID] = x.Replaces
		// s.Missing lists only closed drives, so add those that have disappeared or hang but are still open
		if (hangs || x.MissingSeconds > 0) && !slices.Contains(r.Missing, x.ID) {
			r.Missing = append(r.Missing, x.ID)
		}
	}
	return r, err
}

// disksIn returns the physical disk of each drive that a report identifies. It returns nil if the node does not
// identify disks at all, because of its release, its operating system or ignore_shared_hardware.
func disksIn(r Report) map[layout.DriveID]string {
	disks := map[layout.DriveID]string{}
	for _, d := range r.Hardware.Drives {
		if d.Disk != "" {
			disks[d.ID] = d.Disk
		}
	}
	if len(disks) == 0 && r.Hardware.Data.Disk == "" {
		return nil
	}
	return disks
}

// ForUpgrade asks a node for its release and versions. Knows is 0 if it does not respond.
func (cl *Cluster) ForUpgrade(ctx context.Context, node layout.NodeID) (m admin.UpgradeMember) {
	if s := cl.Try(ctx, node); s != nil {
		m.Program, m.Knows, m.Pledged, m.Holds = s.Version, s.Knows, s.MinimumVersion, s.Holds
	}
	return m
}
