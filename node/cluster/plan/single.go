package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// NeededGroups returns the groups without the slots that scheme 1+0 has made unnecessary,
// assuming that the stores in gone are removed too.
func NeededGroups(t metadata.Topology, gone ...layout.DriveID) []layout.Group {
	return layout.WithoutSecondCopies(t.Groups, func(s layout.DriveID) bool {
		return t.DriveState(s).State == metadata.DriveIn && !slices.Contains(gone, s)
	})
}

// allowSingleCopy returns an error unless the cluster may change to scheme 1+0.
func (p *Planner) allowSingleCopy(c admin.SchemeChange) error {
	if err := p.Registry.Require(metadata.Version7); err != nil {
		return fmt.Errorf("%w; if a node is permanently offline, remove it first: partctl member remove NODE --yes", err)
	}
	if !c.NoMargin && !c.DryRun {
		return fmt.Errorf("%w: %s", admin.ErrMargin, singleCopyProblem)
	}
	return nil
}

const singleCopyProblem = "1+0 keeps one copy of each object, so a drive failure loses data; to accept that, add --override allow-data-loss"

// homeDrives returns the takers of the one node that holds all data under scheme 1+0. That is the
// registry's only voter, which the cluster needs anyway, or else this node, or else any.
func (p *Planner) homeDrives(takers []layout.Candidate) []layout.Candidate {
	var homes []layout.NodeID
	if members := metadata.Voting(p.Registry.Status().Servers, nil); members.Quorum().Single() {
		homes = members.Voters()
	}
	homes = append(homes, p.Self)
	for _, c := range slices.SortedStableFunc(slices.Values(takers), func(a, b layout.Candidate) int { return cmp.Compare(b.FreeBytes, a.FreeBytes) }) {
		homes = append(homes, c.Node)
	}
	for _, home := range homes {
		if drives := slices.DeleteFunc(slices.Clone(takers), func(c layout.Candidate) bool { return c.Node != home }); len(drives) > 0 {
			return drives
		}
	}
	return nil
}
