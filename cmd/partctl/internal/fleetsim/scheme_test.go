package fleetsim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partctl/internal/durability"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

// trial is what the simulation shows of one scheme on one fleet.
type trial struct {
	scheme layout.Scheme
	usable float64 // share of the drives' space
	level  layout.Level
	nodes  int // that may fail

	writable      bool // with full parity, while any one node is down
	uninterrupted bool // uploads in flight reach their write quorum without any one node
	rebuildsDrive bool // at the same fault tolerance
	rebuildsNode  bool
	healTime      time.Duration // of a drive with 16 TB
	lossPerYear   float64
}

// worstTolerance is what every group survives.
func (c *cluster) worstTolerance() (level layout.Level, nodes int) {
	level, nodes = layout.LevelZone, len(c.nodes)
	for _, g := range c.topology().Groups {
		if !g.Ended {
			l, n := c.tolerance(g.Slots, nil, g.Scheme)
			level, nodes = min(level, l), min(nodes, n)
		}
	}
	return level, nodes
}

func tryScheme(t *testing.T, in Input, scheme layout.Scheme) trial {
	in.Scheme = scheme
	c, err := newCluster(t.Context(), in, rand.New(rand.NewPCG(in.Seed, 0)))
	if err != nil {
		t.Fatal(err)
	}
	defer c.registry.Close()
	raw := float64(in.Capacity) * float64(len(c.drives))
	r := trial{scheme: scheme, usable: float64(c.forecast().Capacity().Payload) / raw, writable: true, uninterrupted: true}
	r.level, r.nodes = c.worstTolerance()
	for _, n := range c.nodes {
		n.offline, c.view = true, nil
		p, err := layout.Place(c.currentView(), layout.AttemptID{}, -1)
		r.writable = r.writable && err == nil && p.Scheme.Parity == scheme.Parity
		for _, g := range c.topology().Groups {
			online := slices.DeleteFunc(slices.Clone(g.Slots), func(id layout.DriveID) bool { return !c.byID[id].online() })
			r.uninterrupted = r.uninterrupted && len(online) >= scheme.WriteQuorum()
		}
		n.offline, c.view = false, nil
	}

	c.upload(in.Stored * r.usable * raw)
	o := c.happen(t.Context(), Event{Kind: FailDrive})
	level, nodes := c.worstTolerance()
	if r.rebuildsDrive = o.After.DegradedGroups == 0 && level >= r.level && nodes >= r.nodes; o.After.DegradedGroups == 0 {
		r.healTime = time.Duration((o.DegradedSeconds - outGrace.Seconds()) * 16 * terabyte / float64(o.MovedBytes) * float64(time.Second))
		loss, err := durability.Compute(durability.Input{Scheme: scheme, Groups: len(c.topology().Groups), DriveFailures: 0.02, HealTime: r.healTime})
		c.fail(err)
		r.lossPerYear = loss.PerYear
	}
	if in.Nodes == 1 { // what counts is that it survives a node once it has two more
		c.happen(t.Context(), Event{Kind: AddNode})
		c.happen(t.Context(), Event{Kind: AddNode})
		r.level, r.nodes = c.worstTolerance()
		r.writable, r.rebuildsNode = true, true
	} else {
		in.Events = []Event{{Kind: FailNode}}
		result, err := Run(t.Context(), in, func(string) {})
		c.fail(err)
		r.rebuildsNode = err == nil && result.Outcomes[0].After.DegradedGroups+result.Outcomes[0].After.LostGroups == 0
	}
	if c.err != nil {
		t.Fatal(c.err)
	}
	return r
}

func (r trial) String() string {
	return fmt.Sprintf("%s: %.0f%% usable, heals in %.0f h, loss %.0e a year; survives a %s, %d nodes; writable %t, uninterrupted %t, rebuilds a drive %t, a node %t",
		r.scheme, 100*r.usable, r.healTime.Hours(), r.lossPerYear, r.level, r.nodes, r.writable, r.uninterrupted, r.rebuildsDrive, r.rebuildsNode)
}

// replaces reports whether a scheme is at least as safe as that of base. It reads up to three times as much to
// rebuild a chunk, and may take 2.5 times as long.
func (r trial) replaces(base trial) bool {
	return r.writable && r.rebuildsNode && r.rebuildsDrive && r.healTime <= base.healTime*5/2 && r.lossPerYear <= base.lossPerYear &&
		r.level >= base.level && r.nodes >= base.nodes && (r.uninterrupted || !base.uninterrupted)
}

// Of the candidates that are as safe as 4+2 in the simulation, a new cluster must get the one with the least
// overhead, and then the lowest risk of loss. With -v, the test prints the figures of the design notes.
func TestTheAutomaticSchemeIsTheBestInTheSimulation(t *testing.T) {
	testtier.Gate(t)
	const withinADay = 20 * time.Hour // the model has no clients, which slow healing down
	for _, fleet := range []struct {
		nodes, drives, zones int
		healsWithin          time.Duration // 0: nothing is promised
	}{
		{1, 16, 1, 0}, {3, 4, 1, 0}, {3, 12, 1, withinADay}, {4, 3, 1, 0}, {4, 4, 1, 0}, {4, 12, 1, withinADay}, {5, 4, 1, 0}, {6, 2, 1, 0},
		{8, 4, 1, 0}, {10, 1, 1, 0}, {16, 1, 1, 0}, {20, 2, 1, 0}, {6, 4, 3, 0}, {18, 2, 3, 0},
	} {
		in := Input{Nodes: fleet.nodes, DrivesPerNode: fleet.drives, Zones: fleet.zones, Capacity: 20 * terabyte, Stored: 0.5, Seed: 1}
		t.Run(fmt.Sprintf("%dx%d in %d zones", in.Nodes, in.DrivesPerNode, in.Zones), func(t *testing.T) {
			base := tryScheme(t, in, layout.Scheme{Data: 4, Parity: 2})
			t.Log(base)
			safe := []trial{base}
			for _, s := range []layout.Scheme{{Data: 6, Parity: 3}, {Data: 8, Parity: 3}, {Data: 8, Parity: 4}, {Data: 12, Parity: 4}} {
				if s.Total() > in.Nodes*in.DrivesPerNode {
					continue
				}
				r := tryScheme(t, in, s)
				if t.Log(r); r.replaces(base) && (fleet.healsWithin == 0 || r.healTime <= fleet.healsWithin) {
					safe = append(safe, r)
				}
			}
			best := slices.MinFunc(safe, func(a, b trial) int {
				return cmp.Or(cmp.Compare(b.scheme.UsableShare(), a.scheme.UsableShare()), cmp.Compare(a.lossPerYear, b.lossPerYear))
			})
			if got := simulate(t, in).Scheme; got != best.scheme {
				t.Errorf("a new cluster gets %s, but the simulation chooses %s", got, best.scheme)
			}
		})
	}
}
