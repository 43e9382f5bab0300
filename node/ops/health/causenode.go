package health

import (
	"slices"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func checkNetwork(why, node string) admin.Remedy {
	return admin.Remedy{
		Text:     why + "check the network between " + node + " and the other nodes: the peer and gossip ports must be open in both directions",
		Commands: askDoctor(nil),
	}
}

// isolation suspects the responding node if all others are silent, because one fault is more likely than several.
func (s causeSearch) isolation() []admin.Cause {
	stopped := slices.ContainsFunc(s.Evidence.Nodes, func(n admin.Node) bool { return n.Contact == admin.ContactStopped && !n.IsFormer() })
	if s.Nodes.Up != 1 || len(s.Down) < 2 || stopped {
		return nil
	}
	return []admin.Cause{{
		Summary:  s.Node.Name + " has lost contact with all other nodes, which may still be serving",
		Findings: append([]string{admin.ReasonNoLeader}, outageCodes...),
		Steps:    []admin.Remedy{checkNetwork("ask another node for its health, and ", s.Node.Name)},
	}}
}

// nodeCause describes a fault of a whole node, if it has one.
func (s causeSearch) nodeCause(n admin.Node) []admin.Cause {
	c := admin.Cause{Node: n.Ref()}
	if n.Needed() > 0 && slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.State == admin.StoreDown }) {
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
		c.Findings = append([]string{admin.ReasonCutOff, admin.ReasonDriveUnchecked}, outageCodes...)
		c.Steps = []admin.Remedy{checkNetwork("", n.Name)}
	case n.AppliedIndex == nil:
		c.Summary = n.Name + " does not respond to " + s.Node.Name + ", although it was running moments ago"
		c.Findings = append([]string{admin.ReasonNoLeader, admin.ReasonDriveUnchecked}, outageCodes...)
		c.Steps = []admin.Remedy{checkNetwork("if this lasts and it is not overloaded, ", n.Name)}
	case n.Fault != "":
		s.describeDataDiskFault(&c, n)
	case len(c.Findings) > 0 && !reportsDrives(n):
		c.Summary = n.Name + " is running, but has not opened its drives yet"
		c.Steps = []admin.Remedy{howToReadLog(s.in, n.Name)}
	default:
		return nil
	}
	return []admin.Cause{c}
}

func (s causeSearch) describeDataDiskFault(c *admin.Cause, n admin.Node) {
	c.Summary = n.Name + ": the drive of the data directory does not accept writes"
	c.Detail = n.Fault
	c.Findings = append([]string{admin.ReasonDisk, admin.ReasonNoLeader}, outageCodes...)
	const resumes = "; the node resumes when the disk works again, but stop it if you need to mount the file system again"
	c.Steps = []admin.Remedy{checkDisk(n.Name, resumes), replaceDataDisk}
	for _, drive := range n.Stores {
		if d := (nodeDrive{drive, n}); d.inDataDir() {
			c.Findings = append(c.Findings, s.codes(d)...)
		}
	}
	// Without its registry, the responding node cannot tell whether the others have a leader.
	if n.ID == s.Node.ID && s.Leader == nil && s.Nodes.Up > 2 {
		c.Risk = n.Name + " refuses reads and writes. The other nodes may still be serving, so ask one of them for its health"
	}
}

func markedDead(n admin.Node) bool {
	return len(n.Stores) > 0 && !slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.Duty != "dead" })
}

func reportsDrives(n admin.Node) bool {
	return n.Alive && slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.Dir != "" })
}

func (s causeSearch) describeOffline(c *admin.Cause, n admin.Node) {
	c.Summary = n.Name + " is down"
	c.Detail = n.Offline().Location()
	for _, d := range n.Stores {
		c.Drives = append(c.Drives, d.ID)
	}
	if !n.Retired() {
		c.Findings = append(c.Findings, admin.ReasonNoLeader, admin.ReasonAlone)
	}
	if !n.Retired() && n.Needed() == 0 {
		c.Findings = append(c.Findings, admin.ReasonNodeDown)
	}
	start := howToStart(s.in, n.Name)
	switch {
	case markedDead(n) && !isUnreadable(s.Status) && s.Leader != nil:
		c.Summary += ", and its drives are marked dead"
		c.Findings = nil // they are the rebuild's
	case markedDead(n) && s.Leader != nil && n.Contact != admin.ContactRunning:
		c.Summary += ", and its drives are marked dead"
		start.Text = "unless you have removed it from the cluster, " + start.Text
		c.Steps = []admin.Remedy{start}
	case n.Contact == admin.ContactEmptied:
		s.describeEmptied(c, n)
		return
	case slices.Contains(s.Evidence.OtherSecret, n.LastAddress):
		c.Summary = n.Name + " cannot be reached, because the node at its address has another cluster_secret"
		return
	case n.Contact == admin.ContactRunning:
		c.Summary = n.Name + " is running, but is cut off from the cluster's gossip"
		c.Steps = []admin.Remedy{checkNetwork("", n.Name)}
	case !n.MaintenanceUntil.IsZero():
		c.Summary += " for maintenance until " + n.MaintenanceUntil.UTC().Format(time.RFC3339)
		start.Text = when(s.Health != admin.HealthUnavailable, "when the work is done, ") + start.Text
		c.Steps = []admin.Remedy{start}
		c.IfLost = []admin.Remedy{{
			Text:     "if it will not come back, end the maintenance, which holds back the rebuild",
			Commands: commands("partctl", "node", "maintenance", n.Name, "--end"),
		}}
	case n.Contact == admin.ContactStopped:
		c.Steps = []admin.Remedy{start}
	case n.Retired():
		start.Text = "if it still exists, reconnect it, or " + start.Text
		c.Steps = []admin.Remedy{start}
	default:
		c.Summary += " or cut off"
		start.Text = "if it is not running, " + start.Text
		sameSecret := when(len(s.Evidence.OtherSecret) > 0, " with the same cluster_secret")
		c.Steps = []admin.Remedy{checkNetwork("if it is running"+sameSecret+", ", n.Name), start}
	}
	if packaged(s.in) && len(c.Steps) > 0 && n.Contact != admin.ContactRunning && n.MaintenanceUntil.IsZero() {
		c.Steps = append(c.Steps, admin.Remedy{Text: "if the disk of its data directory has failed, " + swapDisk})
	}
	s.adviseOnLoss(c, n)
}

// describeEmptied describes a pod that has got an empty volume for its data directory.
func (s causeSearch) describeEmptied(c *admin.Cause, n admin.Node) {
	c.Summary = n.Name + " is running with an empty volume at " + s.DataDir + ", and has not rejoined yet"
	if s.Leader == nil || isUnreadable(s.Status) {
		c.Steps = []admin.Remedy{{Text: "if its previous volume still exists, give it back to the pod"}}
		s.adviseOnLoss(c, n)
		return
	}
	c.Steps = []admin.Remedy{{
		Text:     "if its previous volume is lost, start the rebuild now instead of after out_grace",
		Commands: commands(append(kubectl(s.in, "exec", n.Name)[0], "--", "partd", "replace-drive", s.DataDir, "--yes")...),
	}}
}

// adviseOnLoss adds what the cluster needs if an offline node does not come back.
func (s causeSearch) adviseOnLoss(c *admin.Cause, n admin.Node) {
	ifLost := when(len(c.Steps) > 0, "if it is lost permanently, ")
	replace := howToReplaceNode(s.in, ifLost)
	switch {
	case n.Retired():
		c.Summary += "; the other nodes have all its data"
		missed := n.Role.Votes() || s.Groups.NarrowNode > 0 && len(s.Rebuilds) == 0 // else a node may have been added
		if missed {
			c.Findings = []string{admin.ReasonVote, admin.ReasonNarrowed}
		}
		if missed || s.in.Kubernetes { // only the last pod can be removed, so it is replaced too
			c.Steps = append(c.Steps, replace)
			return
		}
		remove := commands("partctl", "node", "decommission", toRemove(s.Status, n.Ref()))
		c.IfLost = append(c.IfLost, admin.Remedy{Text: ifLost + "remove it, which cannot be undone", Commands: remove})
	case s.Leader == nil:
		c.IfLost = []admin.Remedy{{Text: "if a majority of the voters is lost permanently, follow docs/guides/recover-quorum.md"}}
	case isUnreadable(s.Status) && n.Needed() > 0:
		c.Steps = append(c.Steps, s.whileUnreadable()...)
		c.IfLost = append(c.IfLost, acceptLoss)
	case slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return s.Evidence.Stuck[d.ID] }):
		c.Summary += noTarget
		c.Findings = slices.Concat(c.Findings, outageCodes, []string{admin.ReasonWaiting})
		c.Steps = append(c.Steps, replace)
	case s.in.Kubernetes && len(s.Evidence.OtherSecret) > 0: // the pod is probably running at a new address
	case s.in.Kubernetes && n.Contact != admin.ContactRunning: // Kubernetes never moves the pod by itself
		c.Steps = append(c.Steps, replace)
	case n.Needed() > 0 && (s.Stores.Up < s.Scheme.Total() || s.Nodes.Up < min(s.Quorum().Size(), 3) || s.Alone):
		c.IfLost = append(c.IfLost, replace)
	}
}
