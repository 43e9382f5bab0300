package groups

import (
	"context"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/ops/status"
)

// disksIn returns the physical disk of each drive that a report identifies. It returns nil if the node does not
// identify disks at all, because of its release, its operating system or ignore_shared_hardware.
func disksIn(r status.Report) map[layout.StoreID]string {
	disks := map[layout.StoreID]string{}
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

// withDisks asks the nodes which disks the drives are on, and returns the drives with Candidate.Disk set. complete
// is false if a node did not respond, or has not identified one of the drives yet.
func (k *Keeper) withDisks(ctx context.Context, drives []layout.Candidate) (identified []layout.Candidate, complete bool) {
	reports := map[layout.NodeID]*status.Report{}
	for _, d := range drives {
		reports[d.Node] = nil
	}
	nodes := slices.Collect(maps.Keys(reports))
	for i, r := range fanout.Map(nodes, func(n layout.NodeID) *status.Report { return k.cfg.Status.Try(ctx, n) }) {
		reports[nodes[i]] = r
	}
	identified, complete = slices.Clone(drives), true
	for i, d := range drives {
		if r := reports[d.Node]; r == nil {
			complete = false
		} else if disks := disksIn(*r); disks != nil {
			identified[i].Disk = disks[d.Store]
			complete = complete && disks[d.Store] != ""
		}
	}
	return identified, complete
}

// withDisksOfEachNode is like withDisks, but takes the drives of different nodes to be on different disks. A trial
// cluster on one machine thus starts with the scheme that it would get on several.
func (k *Keeper) withDisksOfEachNode(ctx context.Context, drives []layout.Candidate) (identified []layout.Candidate, complete bool) {
	identified, complete = k.withDisks(ctx, drives)
	for i, d := range identified {
		if d.Disk != "" {
			identified[i].Disk = d.Node.String() + "/" + d.Disk
		}
	}
	return identified, complete
}
