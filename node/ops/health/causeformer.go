package health

import (
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// describeFormer describes a former identity that still has data or a vote.
func (s causeSearch) describeFormer(c *admin.Cause, n admin.Node) {
	c.Summary = n.Name + " has changed its data directory, and its previous drives are offline"
	c.Detail = "former identity " + n.ID.String() + ": " + n.Offline().Location()
	var markOut [][]string
	for _, d := range n.Stores {
		c.Drives = append(c.Drives, d.ID)
		if d.Duty == "in" || d.Duty == "draining" {
			markOut = append(markOut, []string{"partctl", "drive", "out", d.ID.String()})
		}
	}
	bringBack := admin.Remedy{Text: "if the previous drives are only unmounted, stop " + n.Name +
		", mount them and start it; if they are in another machine with that name, start that one"}
	switch {
	case s.Leader == nil:
		c.Findings = append(c.Findings, admin.ReasonNoLeader)
		c.Steps = []admin.Remedy{bringBack}
		s.adviseOnLoss(c, n)
	case n.Retired():
		c.Summary = "The former identity of " + n.Name + " is still a registry voter"
		c.Findings = []string{admin.ReasonVote}
		c.Steps = []admin.Remedy{howToAddNode(s.in, "the leader moves its vote when that is safe; if this lasts although nothing else is wrong, ")}
	case isUnreadable(s.Status) && n.Needed() > 0, slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return s.Evidence.Stuck[d.ID] }):
		c.Steps = []admin.Remedy{bringBack}
		s.adviseOnLoss(c, n)
	case len(markOut) > 0:
		c.Steps = []admin.Remedy{bringBack, {Text: "otherwise mark them out, which rebuilds their data now", Commands: markOut}}
	default:
		c.Summary = n.Name + " has changed its data directory; keep its previous drives until their data is rebuilt"
		c.Findings = nil // they are the rebuild's
	}
}

// hasReturned reports whether n runs again after it was retired as a former identity.
func (s causeSearch) hasReturned(n admin.Node) bool {
	displaces := slices.ContainsFunc(s.Evidence.Nodes, func(other admin.Node) bool { return other.Successor == n.ID })
	return n.Alive && n.NameShared && n.Role == admin.RoleUnknown && s.Leader != nil && (displaces || !markedDead(n))
}

func describeReturned(c *admin.Cause, n admin.Node) {
	c.Summary = n.Name + " is running with an identity that was removed from the registry, so it serves no clients"
	c.Findings = append([]string{admin.ReasonDriveUnchecked}, outageCodes...)
	rejoin := commands("partctl", "member", "reset", n.ID.String())
	for _, d := range n.Stores {
		if d.Duty == "dead" && d.State == admin.StoreUp {
			rejoin = append(rejoin, []string{"partctl", "drive", "in", d.ID.String()})
		}
	}
	c.Steps = []admin.Remedy{{Text: "restart it with its newer data directory, or let it rejoin with this one; keep both", Commands: rejoin}}
}
