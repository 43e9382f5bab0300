package admin

import (
	"slices"
	"time"
)

// Contact says what is known about a node that gossip does not show as alive. It is "" if the node is silent, so
// that its machine may be off, frozen or cut off.
type Contact string

// The values of Contact.
const (
	ContactStopped Contact = "stopped" // it announced its stop, or its machine refuses connections
	ContactRunning Contact = "running" // it responds to calls
)

func checkNetwork(why, node string) Remedy {
	return Remedy{
		Text:     why + "check the network between " + node + " and the other nodes: the peer and gossip ports must be open in both directions",
		Commands: askDoctor(nil),
	}
}

// isolation suspects the responding node if all others are silent, because one fault is more likely than several.
func (s causeSearch) isolation() []Cause {
	stopped := slices.ContainsFunc(s.evidence.Nodes, func(n Node) bool { return n.Contact == ContactStopped && !n.IsFormer() })
	if s.Nodes.Up != 1 || len(s.Down) < 2 || stopped {
		return nil
	}
	return []Cause{{
		Summary:  s.Node.Name + " has lost contact with all other nodes, which may still be serving",
		Findings: append([]string{ReasonNoLeader}, outageCodes...),
		Steps:    []Remedy{checkNetwork("ask another node for its health, and ", s.Node.Name)},
	}}
}

// nodeCause describes a fault of a whole node, if it has one.
func (s causeSearch) nodeCause(n Node) []Cause {
	c := Cause{Node: n.Ref()}
	if n.Needed() > 0 && slices.ContainsFunc(n.Stores, func(d Store) bool { return d.State == StoreDown }) {
		c.Findings = slices.Clone(outageCodes)
	}
	switch {
	case n.IsFormer():
		s.describeFormer(&c, n)
	case s.hasReturned(n):
		describeReturned(&c, n)
	case !n.Alive:
		s.describeOffline(&c, n)
	case slices.Contains(s.CutOff, n.Ref()):
		c.Summary = n.Name + " is running, but cannot connect to the registry leader"
		c.Findings = append([]string{ReasonCutOff, ReasonDriveUnchecked}, outageCodes...)
		c.Steps = []Remedy{checkNetwork("", n.Name)}
	case n.AppliedIndex == nil:
		c.Summary = n.Name + " does not respond to " + s.Node.Name + ", although it was running moments ago"
		c.Findings = append([]string{ReasonNoLeader, ReasonDriveUnchecked}, outageCodes...)
		c.Steps = []Remedy{checkNetwork("if this lasts and it is not overloaded, ", n.Name)}
	case n.Fault != "":
		s.describeDataDiskFault(&c, n)
	case len(c.Findings) > 0 && !n.reportsDrives():
		c.Summary = n.Name + " is running, but has not opened its drives yet"
		c.Steps = []Remedy{s.in.readLog(n.Name)}
	default:
		return nil
	}
	return []Cause{c}
}

func (s causeSearch) describeDataDiskFault(c *Cause, n Node) {
	c.Summary = n.Name + ": the drive of the data directory does not accept writes"
	c.Detail = n.Fault
	c.Findings = append([]string{ReasonDisk, ReasonNoLeader}, outageCodes...)
	c.Steps = []Remedy{checkDisk(n.Name, "; the node resumes when the disk works again"), replaceDataDisk}
	if slices.ContainsFunc(n.Stores, func(d Store) bool { return d.State == StoreFenced && nodeDrive{d, n}.inDataDir() }) {
		c.Findings = append(c.Findings, ReasonStoreFenced)
	}
	// Without its registry, the responding node cannot tell whether the others have a leader.
	if n.ID == s.Node.ID && s.Leader == nil && s.Nodes.Up > 2 {
		c.Risk = n.Name + " refuses reads and writes. The other nodes may still be serving, so ask one of them for its health"
	}
}

func (n Node) markedDead() bool {
	return len(n.Stores) > 0 && !slices.ContainsFunc(n.Stores, func(d Store) bool { return d.Duty != "dead" })
}

func (n Node) reportsDrives() bool {
	return n.Alive && slices.ContainsFunc(n.Stores, func(d Store) bool { return d.Dir != "" })
}

func (s causeSearch) describeOffline(c *Cause, n Node) {
	c.Summary = n.Name + " is down"
	c.Detail = n.Offline().Location()
	for _, d := range n.Stores {
		c.Drives = append(c.Drives, d.ID)
	}
	if !n.Retired() {
		c.Findings = append(c.Findings, ReasonNoLeader, ReasonAlone)
	}
	if !n.Retired() && n.Needed() == 0 {
		c.Findings = append(c.Findings, ReasonNodeDown)
	}
	start := s.in.start(n.Name)
	switch {
	case n.markedDead() && !s.unreadable() && s.Leader != nil:
		c.Summary += ", and its drives are marked dead"
		c.Findings = nil // they are the rebuild's
	case n.markedDead() && s.Leader != nil && n.Contact != ContactRunning:
		c.Summary += ", and its drives are marked dead"
		start.Text = "unless you have removed it from the cluster, " + start.Text
		c.Steps = []Remedy{start}
	case n.Contact == ContactRunning:
		c.Summary = n.Name + " is running, but is cut off from the cluster's gossip"
		c.Steps = []Remedy{checkNetwork("", n.Name)}
	case !n.MaintenanceUntil.IsZero():
		c.Summary += " for maintenance until " + n.MaintenanceUntil.UTC().Format(time.RFC3339)
		start.Text = when(s.Health != HealthUnavailable, "when the work is done, ") + start.Text
		c.Steps = []Remedy{start}
		c.IfLost = []Remedy{{
			Text:     "if it will not come back, end the maintenance, which holds back the rebuild",
			Commands: commands("partctl", "node", "maintenance", n.Name, "--end"),
		}}
	case n.Contact == ContactStopped:
		c.Steps = []Remedy{start}
	case n.Retired():
		start.Text = "if it still exists, reconnect it, or " + start.Text
		c.Steps = []Remedy{start}
	default:
		c.Summary += " or cut off"
		start.Text = "if it is not running, " + start.Text
		c.Steps = []Remedy{checkNetwork("if it is running, ", n.Name), start}
	}
	if s.in.packaged() && len(c.Steps) > 0 && n.Contact != ContactRunning && n.MaintenanceUntil.IsZero() {
		c.Steps = append(c.Steps, Remedy{Text: "if the disk of its data directory has failed, " + swapDisk})
	}
	s.adviseOnLoss(c, n)
}

// adviseOnLoss adds what the cluster needs if an offline node does not come back.
func (s causeSearch) adviseOnLoss(c *Cause, n Node) {
	ifLost := when(len(c.Steps) > 0, "if it is lost permanently, ")
	switch {
	case n.Retired():
		c.Summary += "; the other nodes have all its data"
		if n.Role == RoleVoter || s.Groups.NarrowNode > 0 && len(s.Rebuilds) == 0 { // else a node may have been added
			c.Findings = []string{ReasonVote, ReasonNarrowed}
			c.Steps = append(c.Steps, s.in.addNode(ifLost))
			return
		}
		remove := commands("partctl", "node", "decommission", s.toRemove(n.Ref()))
		c.IfLost = append(c.IfLost, Remedy{Text: ifLost + "remove it, which cannot be undone", Commands: remove})
	case s.Leader == nil:
		c.IfLost = []Remedy{{Text: "if a majority of the voters is lost permanently, follow docs/guides/recover-quorum.md"}}
	case s.unreadable() && n.Needed() > 0:
		c.Steps = append(c.Steps, s.whileUnreadable()...)
		c.IfLost = append(c.IfLost, acceptLoss)
	case slices.ContainsFunc(n.Stores, func(d Store) bool { return s.evidence.Stuck[d.ID] }):
		c.Summary += noTarget
		c.Findings = slices.Concat(c.Findings, outageCodes, []string{ReasonWaiting})
		c.Steps = append(c.Steps, s.in.addNode(ifLost))
	case n.Needed() > 0 && (s.Stores.Up < s.Scheme.Total() || s.Nodes.Up < min(len(s.Voters), 3) || s.Alone):
		c.IfLost = append(c.IfLost, s.in.addNode(ifLost))
	}
}
