package safety

// Disposal gives up the machine of a node, with its drives. It needs no other facts.
type Disposal struct {
	Name   string // as in a command
	Slots  int    // whose chunks may still be needed from it
	Member bool   // it stays a member of the registry
}

func (x Disposal) judge(Cluster) Verdict {
	switch {
	case x.Slots > 0:
		return refuse(NoOverride, "%d slots of node %s are still needed; run: partctl node drain %[2]s", x.Slots, x.Name)
	case x.Member:
		return refuse(NoOverride, "node %s is still a member; run: partctl node decommission %[1]s", x.Name)
	}
	return Verdict{}
}
