package admin

// newAddress explains why the responding node is alone, if its own address has changed.
func (s causeSearch) newAddress() []Cause {
	if s.evidence.FormerAddress == "" || s.Nodes.Up != 1 || len(s.Down) == 0 {
		return nil
	}
	name := s.Node.Name
	return []Cause{{
		Summary:  name + " has a new address, and no other node has reached it there",
		Detail:   "its last address that worked is " + s.evidence.FormerAddress,
		Findings: append([]string{ReasonNoLeader, ReasonAlone}, outageCodes...),
		Steps: []Remedy{
			{Text: "if a network card or VPN of " + name + " is down, bring it up; the node then rejoins automatically"},
			{Text: "if the other nodes have new addresses too, set seeds on " + name + " to the new gossip addresses (HOST:PORT) of all nodes, " +
				`and restart it; see "Change addresses" in docs/guides/nodes.md`},
		},
	}}
}
