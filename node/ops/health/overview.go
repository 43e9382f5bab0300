package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// overviewEvents is how many events an Overview has.
const overviewEvents = 8

// Overview summarizes the cluster from what its nodes report.
func Overview(l admin.Look, events []admin.Event, now time.Time) admin.Overview {
	Assess(&l.Status)
	SetStartTimes(&l.Status, events)
	nodes := admin.Present(l.Nodes)
	summaries, drives := summarize(admin.Machines(nodes), l.Status.Reasons), space(nodes, l.Growth, l.Status.Usable)
	recent := slices.Clone(events[max(0, len(events)-overviewEvents):])
	namesIn(events, l.Nodes).describe(recent)
	work := slices.Concat(l.Work, scrubbing(nodes, now))
	progress := map[string]string{}
	for _, w := range work {
		progress[w.Kind] = w.Progress()
	}
	return admin.Overview{
		Time: now.UTC(), Summary: clusterSummary(&l.Status), Status: l.Status, Zones: zones(summaries),
		Work: list(work), Progress: progress, CanRebuild: CanRebuild(&l.Status), Space: drives, Answers: answers(&l.Minutes),
		Events: list(recent), FaultTolerance: FaultTolerance(&l.Status), Forecast: drives.Forecast(),
		S3URL: l.S3URL, Nodes: summaries, Stored: l.Stored, Throughput: throughput(&l.Minutes, now),
		LastBackup: l.Status.LastBackup.Describe(),
	}
}

// clusterSummary describes which nodes of an assessed status are down, and the effect on data.
func clusterSummary(s *admin.Status) string {
	if s.Removed {
		return s.Node.Name + " was removed from the cluster; ask another node."
	}
	var who string
	switch down := len(s.Down); {
	case down == 1:
		who = s.Down[0].Name + " is down"
	case down > 1:
		who = fmt.Sprintf("%d of %d nodes are down", down, s.Nodes.Up+down)
	case s.Nodes.Up == 1:
		who = "The node is up"
	default:
		who = fmt.Sprintf("All %d nodes are up", s.Nodes.Up)
	}
	return who + "; " + consequence(s) + "."
}

func consequence(s *admin.Status) string {
	switch {
	case s.Leader != nil && inRestore(s):
		return "some data is still only in the backup"
	case s.Leader != nil && s.Groups.Total == 0:
		return "the cluster is still forming"
	case s.Leader != nil && isUnreadable(s):
		return "some data cannot be read now"
	case s.Health == admin.HealthUnavailable:
		return s.Reasons[0].Risk
	case len(s.Upkeep.PartsLost) > 0:
		return "some objects are lost"
	case s.AwaitingData != nil:
		return "some objects were not restored"
	case len(s.Unhealed) > 0: // the part counts come from the records, which do not show these chunks
		return "some chunks are missing and could not be healed"
	case len(s.Upkeep.DrivesIncomplete) > 0:
		return "some chunks are missing and are being healed"
	case len(s.Upkeep.DrivesUnchecked) > 0:
		return "some drives are not checked yet"
	}
	return "all data can be read"
}

func summarize(nodes []admin.Node, reasons []admin.Reason) []admin.NodeSummary {
	named := map[admin.NodeRef]string{} // by the worst finding about it
	for _, r := range slices.Backward(reasons) {
		for _, n := range r.Nodes {
			if r.Severity != admin.SeverityInfo {
				named[n] = r.Code
			}
		}
	}
	all := make([]admin.NodeSummary, len(nodes))
	for i, n := range nodes {
		all[i] = nodeSummary(n, named[n.Ref()])
	}
	return all
}

func zones(nodes []admin.NodeSummary) []admin.Zone {
	in := map[string][]admin.NodeBrief{}
	for _, n := range nodes {
		in[n.Zone] = append(in[n.Zone], n.NodeBrief)
	}
	all := make([]admin.Zone, 0, len(in))
	for _, name := range slices.Sorted(maps.Keys(in)) {
		all = append(all, admin.Zone{Name: name, Nodes: in[name]})
	}
	return all
}

// nodeBrief describes a node, which a finding may name.
func nodeBrief(n admin.Node, finding string) admin.NodeBrief {
	has := func(is func(admin.Store) bool) bool { return slices.ContainsFunc(n.Stores, is) }
	trouble := cmp.Or(
		when(n.AppliedIndex == nil, "not responding"),
		finding,
		when(len(n.Refused) > 0 || has(func(s admin.Store) bool { return s.State == admin.StoreDown && s.Duty != "dead" && !s.Retired() }), admin.ReasonStoreDown),
		when(has(func(s admin.Store) bool { return s.Full }), admin.ReasonDrivesFull),
	)
	b := admin.NodeBrief{Name: n.Name, State: "up", Leads: n.Role == admin.RoleLeader}
	switch {
	case n.Retired():
		b.State = "retired"
	case !n.Alive:
		b.State = "down"
	case trouble != "":
		b.State, b.Trouble = "troubled", trouble
	case has(func(s admin.Store) bool { return s.Duty == "draining" }):
		b.State = "draining"
	}
	return b
}
