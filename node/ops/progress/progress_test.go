package progress

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/census"
)

const slotSize = 100 << 20

var old, partner, spare = layout.DriveID{1}, layout.DriveID{2}, layout.DriveID{3}

// mirrored returns three nodes with one drive each. The drives old and partner hold four groups of 1+1.
func mirrored() *Cluster {
	c := &Cluster{Now: 100_000, Reports: map[layout.NodeID]*census.Report{}}
	for _, id := range []layout.DriveID{old, partner, spare} {
		drive := admin.Store{ID: id, State: admin.StoreUp, Duty: "in", Slots: 4, CapacityBytes: 1 << 40, FreeBytes: 1 << 39}
		c.Nodes = append(c.Nodes, admin.Node{ID: layout.NodeID{id[0]}, AppliedIndex: new(uint64), Stores: []admin.Store{drive}})
	}
	scheme := layout.Scheme{Data: 1, Parity: 1}
	for id := range layout.GroupID(4) {
		c.Topology.Groups = append(c.Topology.Groups, layout.Group{ID: id, Slots: []layout.DriveID{old, partner}, Purpose: layout.Purpose{Scheme: scheme}})
		l := layout.Layout{Group: id, Scheme: scheme, Slots: []uint8{0, 1}, Durable: 0b11}
		c.Tallies = append(c.Tallies, layout.Tally{Layout: l, Parts: 100, Bytes: slotSize, ChunkBytes: slotSize})
	}
	return c
}

func (c *Cluster) markOld(state metadata.DriveStateRecord) {
	c.Topology.DriveStates = []metadata.DriveState{{Drive: old, State: state, Since: c.Now}}
	c.Nodes[0].Stores[0].Duty = state.String()
}

func (c *Cluster) move(group int) {
	c.Now += 1000
	c.Topology.Groups[group].Slots[0] = spare
	c.Topology.Groups[group].Moves = []layout.Move{{Former: old, At: c.Now}, {}}
}

func (c *Cluster) settle(group int) {
	c.Now += 3_600_000
	m := &c.Topology.Groups[group].Moves[0]
	m.Former, m.Settled = layout.DriveID{}, c.Now
}

func (c *Cluster) report(d census.DriveReport) {
	c.Reports[layout.NodeID{d.Drive[0]}] = &census.Report{NewestMove: c.Now, Drives: []census.DriveReport{d}}
}

func (c *Cluster) want(t *testing.T, when, want string) {
	t.Helper()
	total := c.Rebuilding().Total
	if got := total.What + ": " + total.Progress(); got != want {
		t.Errorf("%s: %q, want %q", when, got, want)
	}
}

func TestADrainAdvancesThroughItsBatches(t *testing.T) {
	c := mirrored()
	c.report(census.DriveReport{Drive: spare})
	c.markOld(metadata.DriveDraining)
	c.want(t, "before the first move", "moving data: 0 %, 400.0 MiB left")
	c.move(0)
	c.want(t, "before the next census", "moving data: 0 %, 400.0 MiB left")
	c.report(census.DriveReport{Drive: spare, Left: slotSize / 2})
	c.want(t, "within a batch", "moving data: 12 %, 350.0 MiB left")
	c.settle(0)
	c.want(t, "between batches", "moving data: 25 %, 300.0 MiB left")
	c.move(1)
	c.settle(1)
	c.move(2)
	clear(c.Reports)
	c.Nodes[2].Stores[0].Chunks = 300
	c.want(t, "with an earlier release", "moving data: 75 %, 100.0 MiB left")
	c.settle(2)
	c.move(3)
	c.settle(3)
	if r := c.Rebuilding(); len(r.Drives) > 0 || r.Total != (admin.Work{}) {
		t.Errorf("in the end: %+v, %+v", r.Drives, r.Total)
	}
}

func TestADrainStallsWhileItsDestinationIsInMaintenance(t *testing.T) {
	c := mirrored()
	c.markOld(metadata.DriveDraining)
	c.Nodes[2].MaintenanceUntil = time.Now().Add(time.Hour)
	c.move(0)
	c.want(t, "while a slot arrives", "moving data: 0 %, 400.0 MiB left")
	c.settle(0)
	c.want(t, "afterwards", "moving data: 25 %, 300.0 MiB left, stalled")
	if drive := c.Rebuilding().Drives[0]; !drive.AwaitsMaintenance {
		t.Errorf("the maintenance is not the reason: %+v", drive)
	}
	c.Nodes[2].Stores[0].State = admin.StoreFenced
	if slices.ContainsFunc(c.Rebuilding().Drives, func(r admin.Rebuild) bool { return r.AwaitsMaintenance }) {
		t.Error("the maintenance is the reason, although the drive is fenced")
	}
	c.Nodes[2].Stores[0].State = admin.StoreUp
	c.markOld(metadata.DriveDead)
	if c.Rebuilding().Total.Stalled {
		t.Error("a rebuild counts as stalled")
	}
}

func TestEarlierMovesAreNotProgress(t *testing.T) {
	c := mirrored()
	c.move(0)
	c.settle(0)
	c.Now++
	c.markOld(metadata.DriveDraining)
	c.want(t, "after a new decision", "moving data: 0 %, 300.0 MiB left")
	c.move(1)
	c.settle(1)
	c.Now += 2 * seriesGap
	c.want(t, "after a pause", "moving data: 0 %, 200.0 MiB left")
}

func TestARebuildSaysWhenItCannotProceed(t *testing.T) {
	c := mirrored()
	c.Nodes[0].Stores[0].State = admin.StoreDown
	c.markOld(metadata.DriveDead)
	c.want(t, "with a spare drive", "rebuilding: 0 %, 400.0 MiB left")
	added := &c.Nodes[2].Stores[0]
	added.State, added.Dir = admin.StoreDown, "/new"
	added.Slots = 0
	c.want(t, "before gossip shows it", "rebuilding: 0 %, 400.0 MiB left")
	c.report(census.DriveReport{Drive: spare, Blocked: true})
	c.want(t, "without sources", "rebuilding: 0 %, 400.0 MiB left, stalled")
	c.Nodes = c.Nodes[:2]
	c.want(t, "without a spare drive", "rebuilding: 400.0 MiB left, waiting for a drive that can take it")
}

func TestHealingAfterAnOutageCounts(t *testing.T) {
	c := mirrored()
	c.Tallies[0].Layout.Durable = 0b10
	c.Pending.Skipped = map[layout.DriveID]int64{old: 100}
	c.want(t, "before a census", "rebuilding: 0 %, 100.0 MiB left")
	c.report(census.DriveReport{Drive: old, Done: slotSize, Left: slotSize})
	c.report(census.DriveReport{Drive: partner, Done: 2 * slotSize})
	c.want(t, "when one drive has finished", "rebuilding: 75 %, 100.0 MiB left")
	c.Nodes[0].Stores[0].State = admin.StoreDown
	if drives := c.Rebuilding().Drives; len(drives) > 0 {
		t.Errorf("an offline drive is being healed: %+v", drives)
	}

	c.Pending.Narrow = 1
	c.Reports[c.Nodes[0].ID].Narrow = census.Progress{Left: slotSize} // it has restarted
	c.Reports[c.Nodes[1].ID].Narrow = census.Progress{Left: slotSize, Done: slotSize, Seconds: 3 * 3600}
	if got, want := c.NarrowParts().Progress(), "50 %, 100.0 MiB and 3 hours left"; got != want {
		t.Errorf("narrow parts: %q, want %q", got, want)
	}
}

func TestNoDataIsBalancedOffAnOfflineDrive(t *testing.T) {
	c := mirrored()
	c.Rebalance = true
	if r := c.Rebuilding(); len(r.Drives) != 1 {
		t.Fatalf("while the empty drive is online: %+v", r.Drives)
	}
	c.Nodes[0].Stores[0].State = admin.StoreDown
	c.Nodes[1].Stores[0].State = admin.StoreDown
	if r := c.Rebuilding(); len(r.Drives) > 0 {
		t.Errorf("while the others are offline: %+v", r.Drives)
	}
}
