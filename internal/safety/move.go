package safety

// Move gives a slot to another drive. It needs no other facts.
type Move struct {
	From, To Drive // From is Offline if the slot is lost there, also because the drive is marked out or dead
}

// A node in maintenance may stop at any time, and its stop was judged only with the slots that it had. A lost slot may go
// there, because it is not available during that stop either way.
func (x Move) judge(Cluster) Verdict {
	if x.To.InMaintenance && x.To.Node != x.From.Node && !x.From.Offline {
		return refuse(NoOverride, "the drive's node is in maintenance")
	}
	return Verdict{}
}
