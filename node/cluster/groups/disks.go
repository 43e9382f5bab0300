package groups

import (
	"context"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster/control"
	"github.com/partstore/partstore/node/peer/calls"
)

// withDisks asks the nodes which disks the drives are on, and returns the drives with Candidate.Disk set. complete
// is false if a node did not respond, or has not identified one of the drives yet.
func (k *Keeper) withDisks(ctx context.Context, drives []layout.Candidate) (identified []layout.Candidate, complete bool) {
	reports := map[layout.NodeID]*control.Report{}
	for _, d := range drives {
		reports[d.Node] = nil
	}
	try := func(n layout.NodeID) *control.Report {
		ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
		defer cancel()
		r, err := k.cfg.Ask(ctx, n)
		if err != nil {
			k.cfg.Logger.Debug("cannot get the status of a node", "peer", n, "err", err)
			return nil
		}
		return &r
	}
	nodes := slices.Collect(maps.Keys(reports))
	for i, r := range fanout.Map(nodes, try) {
		reports[nodes[i]] = r
	}
	identified, complete = slices.Clone(drives), true
	for i, d := range drives {
		if r := reports[d.Node]; r == nil {
			complete = false
		} else if disks := r.Disks; disks != nil {
			identified[i].Disk = disks[d.Drive]
			complete = complete && disks[d.Drive] != ""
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
