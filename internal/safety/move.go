package safety

import "github.com/partstore/partstore/internal/layout"

// Move gives a slot to another drive. It needs no other facts.
type Move struct {
	From, To      layout.NodeID
	Lost          bool // the slot's present drive is not expected to supply it
	InMaintenance bool // the node To is
}

// A node in maintenance may stop at any time, and its stop was judged only with the slots that it had. A lost slot may go
// there, because it is not available during that stop either way.
func (x Move) judge(Cluster) Verdict {
	if x.InMaintenance && x.To != x.From && !x.Lost {
		return refuse(NoOverride, "the drive's node is in maintenance")
	}
	return Verdict{}
}
