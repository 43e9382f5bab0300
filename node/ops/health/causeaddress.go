package health

import "github.com/partstore/partstore/node/admin"

// newAddress explains why the responding node is alone, if its own address has changed.
func (s causeSearch) newAddress() []admin.Cause {
	if s.Evidence.FormerAddress == "" || s.Nodes.Up != 1 || len(s.Down) == 0 {
		return nil
	}
	name := s.Node.Name
	return []admin.Cause{{
		Summary:  name + " has a new address, and no other node has reached it there",
		Detail:   "its last address that worked is " + s.Evidence.FormerAddress,
		Findings: append([]string{admin.ReasonNoLeader, admin.ReasonAlone}, outageCodes...),
		Steps: []admin.Remedy{
			{Text: "if a network card or VPN of " + name + " is down, bring it up; the node then rejoins automatically"},
			{Text: "if the other nodes have new addresses too, set seeds on " + name + " to the new gossip addresses (HOST:PORT) of all nodes, " +
				`and restart it; see "Change addresses" in docs/guides/nodes.md`},
		},
	}}
}
