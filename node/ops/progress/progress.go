// Package progress works out how far healing, slot moves and re-encoding are. It does no I/O and keeps no state: the
// result follows from the registry and from what the nodes report, so every node arrives at the same figures.
//
// What a drive has left is what its own node finds missing, plus the slots that are planned to move to it. Its total
// also includes the slots that it has received in the current series of moves, which the registry remembers across
// restarts and leader changes.
package progress

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/storage/census"
)

// Cluster is the state from which progress follows.
type Cluster struct {
	Topology metadata.Topology
	Now      layout.RegistryTime
	Nodes    []admin.Node
	Tallies  []layout.Tally
	Pending  census.Pending
	// Reports lacks the nodes that have taken no census yet, or run an earlier release.
	Reports   map[layout.NodeID]*census.Report
	Rebalance bool
}

// Rebuilding is the progress of healing and slot moves, without times.
type Rebuilding struct {
	Drives   []admin.Rebuild
	Total    admin.Work // zero if there is nothing to do
	Forecast layout.Forecast
}

// intake is what one drive receives, in bytes.
type intake struct {
	settled   int64 // slots that have arrived in the current series
	arriving  int64 // the whole size of its unsettled slots
	planned   int64 // slots that have not started to move
	uncounted int64 // slots that moved after its node's last census
	skipped   int64 // chunks in settled slots that uploads did not write
	lacks     int64 // what is missing from the slots that it holds
	healed    int64 // received since it began to lack chunks

	moves    bool // slots are arriving or planned, even if they are empty
	restores bool
	blocked  bool
	deferred bool // a planned slot waits until the maintenance of the drive's node ends
}

type intakes map[layout.DriveID]*intake

func (all intakes) of(drive layout.DriveID) *intake {
	if all[drive] == nil {
		all[drive] = &intake{}
	}
	return all[drive]
}

// Rebuilding returns the progress of each drive and of all together.
func (c Cluster) Rebuilding() Rebuilding {
	c.Nodes = withNewDrivesUp(c.Nodes)
	fleet := plan.Fleet(c.Topology, c.Nodes, c.Tallies)
	bytes := plan.SlotBytes(c.Tallies, c.Topology.Groups)
	all := intakes{}
	c.addMoved(all, fleet, bytes)
	c.addSkipped(all)
	c.addLacking(all, fleet)

	r := Rebuilding{Forecast: fleet.Forecast(c.Topology.Groups, c.Rebalance)}
	for _, s := range r.Forecast.Steps {
		if s.Cause >= layout.CauseSpread && (fleet.Offline[s.From] || fleet.Offline[s.To]) {
			continue // the forecast expects an offline drive back, but the controller balances without it
		}
		in := all.of(s.To)
		in.planned += bytes[s.Group][s.Slot]
		in.moves = true
		in.restores = in.restores || fleet.Offline[s.From]
		in.deferred = in.deferred || c.awaitsMaintenance(fleet, s)
	}
	r.Drives, r.Total = c.sum(all)
	for _, s := range r.Forecast.Waiting {
		r.Total.Kind = kindMove
		r.Total.Left += bytes[s.Group][s.Slot]
		r.Total.Waiting += bytes[s.Group][s.Slot]
		if fleet.Offline[s.From] {
			r.Total.What = whatRebuilding
		}
	}
	if len(r.Drives)+len(r.Forecast.Waiting) == 0 {
		r.Total = admin.Work{}
	}
	return r
}

// awaitsMaintenance reports whether the controller holds a step back, because it leads to a node in maintenance.
func (c Cluster) awaitsMaintenance(fleet *layout.Fleet, s layout.Step) bool {
	to := fleet.Places[s.To].Node
	move := safety.Move{From: fleet.Places[s.From].Node, To: to, Lost: s.Cause == layout.CauseLost}
	move.InMaintenance = slices.ContainsFunc(c.Nodes, func(n admin.Node) bool { return n.ID == to && !n.MaintenanceUntil.IsZero() })
	return safety.Judge(safety.Cluster{}, move).Answer != safety.Safe
}

// withNewDrivesUp counts a drive as up if its node has just opened it, and gossip does not show it yet. Otherwise the
// slots of a drive that was just replaced would seem to have nowhere to go.
func withNewDrivesUp(nodes []admin.Node) []admin.Node {
	nodes = slices.Clone(nodes)
	for i, n := range nodes {
		nodes[i].Stores = slices.Clone(n.Stores)
		for j, s := range n.Stores {
			open := n.AppliedIndex != nil && s.Dir != "" && s.Fault == "" && s.MissingSeconds == 0 && !s.Hung
			if open && s.State == admin.StoreDown && s.Duty == "in" && s.Slots == s.Arriving {
				nodes[i].Stores[j].State = admin.StoreUp
			}
		}
	}
	return nodes
}

// addMoved adds the slots that have been reassigned.
func (c Cluster) addMoved(all intakes, fleet *layout.Fleet, bytes layout.SlotBytes) {
	began := seriesBegan(c.Topology, c.Now)
	for _, g := range plan.NeededGroups(c.Topology) {
		for slot := range uint8(len(g.Moves)) {
			holder := g.Slots[slot]
			if _, leaves := fleet.Departures[holder]; leaves { // the forecast moves the slot again
				continue
			}
			in, size := all.of(holder), bytes[g.ID][slot]
			if g.Unsettled(slot) {
				in.arriving += size
				in.moves = true
				in.restores = in.restores || g.Filling(slot) || fleet.Offline[g.Origin(slot)]
			} else if g.Moves[slot].Settled > began {
				in.settled += size
			}
			if report := c.Reports[fleet.Places[holder].Node]; report != nil && g.Moves[slot].At > report.NewestMove {
				in.uncounted += size
			}
		}
	}
}

func (c Cluster) addSkipped(all intakes) {
	if len(c.Pending.Skipped) == 0 {
		return
	}
	plan.EachTally(c.Tallies, c.Topology.Groups, func(g layout.Group, t layout.Tally) {
		for chunk, slot := range t.Layout.Slots {
			if holder := g.Slots[slot]; c.Pending.Skipped[holder] > 0 && !t.Layout.IsDurable(chunk) && !g.Unsettled(slot) {
				all.of(holder).skipped += t.ChunkBytes
			}
		}
	})
}

// addLacking sets what each drive lacks, and replaces the rougher estimate in fleet.Pending with it.
func (c Cluster) addLacking(all intakes, fleet *layout.Fleet) {
	for _, n := range c.Nodes {
		for _, s := range n.Stores {
			in := all.of(s.ID)
			in.lacks = in.arriving
			if own, reported := c.reportOf(n.ID, s.ID); reported {
				in.lacks = max(own.Left+in.uncounted, 0)
				in.healed, in.blocked = own.Done, own.Blocked
			} else if estimate, known := fleet.Pending[s.ID]; known {
				in.lacks = estimate
			}
			// A census can be out of date, so count healing only while health reports it too.
			if s.State == admin.StoreUp && s.Duty == "in" && (in.skipped > 0 || s.LacksChunks()) {
				in.lacks = max(in.lacks, in.skipped)
				in.restores = in.restores || !in.moves
			} else {
				in.lacks = min(in.lacks, in.arriving)
			}
			fleet.Pending[s.ID] = in.lacks
		}
	}
}

func (c Cluster) reportOf(node layout.NodeID, drive layout.DriveID) (census.DriveReport, bool) {
	if report := c.Reports[node]; report != nil {
		if i := slices.IndexFunc(report.Drives, func(d census.DriveReport) bool { return d.Drive == drive }); i >= 0 {
			return report.Drives[i], true
		}
	}
	return census.DriveReport{}, false
}

const (
	kindMove       = "move"
	whatRebuilding = "rebuilding"
)

// sum lists the drives that have work left. The total also counts those that have finished.
func (c Cluster) sum(all intakes) (drives []admin.Rebuild, total admin.Work) {
	total = admin.Work{Kind: "heal", What: "moving data", Unit: "bytes"}
	moving := false
	for _, in := range all {
		moving = moving || in.moves
	}
	if moving {
		total.Kind = kindMove
	}
	for _, n := range c.Nodes {
		for _, s := range n.Stores {
			in := all.of(s.ID)
			left, done := in.lacks+in.planned, in.healed
			if in.moves || moving && (in.lacks == 0 || in.settled > 0) {
				done = in.settled + max(in.arriving-in.lacks, 0)
			}
			total.Done += done
			total.Left += left
			if left == 0 && !in.moves {
				continue
			}
			if in.restores {
				total.What = whatRebuilding
			}
			faulty := in.blocked || s.State != admin.StoreUp
			awaitsMaintenance := in.deferred && in.lacks == 0 && !faulty
			drives = append(drives, admin.Rebuild{
				Node: n.Ref(), Store: s.ID, Dir: s.Dir,
				TotalBytes: done + left, LeftBytes: left,
				Restores: in.restores,
				Stalled:  faulty || awaitsMaintenance, AwaitsMaintenance: awaitsMaintenance,
			})
		}
	}
	total.Stalled = !slices.ContainsFunc(drives, func(d admin.Rebuild) bool { return !d.Stalled })
	return drives, total
}

// Rates returns the measured speed of healing on each node.
func (c Cluster) Rates() map[layout.NodeID]float64 {
	rates := map[layout.NodeID]float64{}
	for node, report := range c.Reports {
		rates[node] = report.Rate
	}
	return rates
}
