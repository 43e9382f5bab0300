package fleetsim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	seeds     = flag.Int("seeds", 10, "how many random fleets to simulate")
	firstSeed = flag.Uint64("first-seed", 1, "the seed of the first")
)

const terabyte, gigabit = 1_000_000_000_000, 1_000_000_000 / 8

// randomFleet has between 3 × 1 and 100 × 12 drives. Large fleets take much longer, so they are rare.
func randomFleet(seed uint64) Input {
	r := rand.New(rand.NewPCG(seed, 1))
	one := func(of ...int) int { return of[r.IntN(len(of))] }
	in := Input{
		Nodes: one(3, 3, 3, 4, 4, 5, 6, 7, 8, 10), DrivesPerNode: one(1, 1, 2, 4, 4, 12), Zones: one(1, 1, 3),
		Capacity: int64(one(4, 12, 20, 20)) * terabyte, Unequal: r.IntN(2) == 0, Stored: 0.1 + 0.7*r.Float64(),
		Bandwidth: int64(one(0, 0, 64, 256)) << 20, Link: int64(1+9*min(seed%3, 1)) * gigabit, Years: 3, Seed: seed,
	}
	if in.DrivesPerNode == 12 {
		in.Years = 2
	}
	switch {
	case seed%100 == 0:
		in.Nodes, in.DrivesPerNode, in.Years = 100, 12, 1
	case seed%25 == 0:
		in.Nodes, in.DrivesPerNode, in.Years = one(16, 16, 40), 12, 2
	}
	return in
}

func simulate(t *testing.T, in Input) Result {
	t.Helper()
	r, err := Run(t.Context(), in, func(string) {})
	if err != nil {
		t.Errorf("%+v: %v", in, err)
	}
	for _, p := range r.Problems {
		t.Errorf("seed %d, %d × %d in %d zones, unequal %t: %s", in.Seed, in.Nodes, in.DrivesPerNode, in.Zones, in.Unequal, p)
	}
	return r
}

// run is simulate for a regular fleet, which must meet every target.
func run(t *testing.T, in Input) Result {
	t.Helper()
	r := simulate(t, in)
	for _, miss := range r.Misses {
		t.Error(miss)
	}
	return r
}

func TestYearsOfRandomFleets(t *testing.T) {
	testtier.Gate(t)
	results := make([]Result, *seeds)
	t.Run("seed", func(t *testing.T) {
		for i := range results {
			seed := *firstSeed + uint64(i)
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				results[i] = simulate(t, randomFleet(seed))
			})
		}
	})
	var events, targets, misses int
	for _, r := range results {
		events, targets, misses = events+len(r.Outcomes), targets+r.Targets, misses+len(r.Misses)
		for _, miss := range r.Misses {
			t.Logf("seed %d: %s", r.Seed, miss)
		}
	}
	t.Logf("NOTE: %d events missed %d of %d targets", events, misses, targets)
	if targets == 0 || misses > 2+targets/50 {
		t.Errorf("%d of %d targets were missed; want at most 2%%", misses, targets)
	}
}

func threeByTwelve(events ...Event) Input {
	return Input{Nodes: 3, DrivesPerNode: 12, Zones: 1, Capacity: 20 * terabyte, Stored: 0.5, Events: events, Seed: 1}
}

func TestAnOutageOfAnHourCostsLessThanAnHourOfHealing(t *testing.T) {
	in := threeByTwelve(Event{Kind: Outage, Duration: time.Hour})
	in.Bandwidth = 64 << 20
	o := run(t, in).Outcomes[0]
	if perHour := int64(2 * 3600 * 64 << 20 / 5); o.MovedBytes == 0 || o.MovedBytes > perHour || o.Seconds > 3700 {
		t.Errorf("%+v; want a rebuild of at most %d bytes that ends with the outage", o, perHour)
	}
}

func TestSixteenTerabytesHealWithinADay(t *testing.T) {
	in := threeByTwelve(Event{Kind: FailDrive})
	in.Stored = 0.83
	o := run(t, in).Outcomes[0]
	t.Logf("%.1f TB in %.1f hours", float64(o.MovedBytes)/terabyte, o.DegradedSeconds/3600)
	if o.MovedBytes < 16*terabyte || o.DegradedSeconds > day.Seconds() || o.After.DegradedGroups > 0 {
		t.Errorf("%+v; want 16 TB rebuilt within a day", o)
	}
	// At least three of the four chunks that a rebuild reads cross the link.
	in.Link = gigabit
	if o := run(t, in).Outcomes[0]; o.DegradedSeconds < 3*16*terabyte/gigabit {
		t.Errorf("%+v; faster than a link of 1 Gbit/s allows", o)
	}
}

func TestASmallNodeTakesWhatFits(t *testing.T) {
	in := threeByTwelve(Event{Kind: AddNode, Drives: 1, Capacity: 8 * terabyte})
	in.Scheme = layout.BaseScheme
	in.Nodes = 5 // a slot on the sixth node would make every group survive two node failures
	o := run(t, in).Outcomes[0]
	if o.MovedBytes < 7*terabyte || o.MovedBytes > 8*terabyte*95/100 {
		t.Errorf("%+v; want the new drive nearly 95%% full", o)
	}
}

func TestAFullClusterReopensAndHeals(t *testing.T) {
	r := run(t, threeByTwelve(Event{Kind: fillAndSwap}, Event{Kind: fillAndAdd}))
	if full, grown := r.Outcomes[0].After, r.Outcomes[1].After; full.FreeBytes > full.StoredBytes/100 || grown.FreeBytes < 100*terabyte {
		t.Errorf("full: %+v; with another node: %+v", full, grown)
	}
}

func TestTheCapacityOfUnequalNodes(t *testing.T) {
	in := threeByTwelve(Event{Kind: AddNode, Drives: 12, Capacity: 60 * terabyte}, Event{Kind: Fill})
	// The large node can have only two slots of each group, so the small ones hold two thirds of all chunks.
	if stored := run(t, in).Outcomes[1].After.StoredBytes; stored < 680*terabyte || stored > 720*terabyte {
		t.Errorf("%d TB fit, want nearly 720", stored/terabyte)
	}
}

func TestRoutineEventsMeetTheTargets(t *testing.T) {
	for _, nodes := range []int{3, 8} {
		in := threeByTwelve(Event{Kind: FailDrive}, Event{Kind: ReplaceDrive}, Event{Kind: AddNode}, Event{Kind: DrainDrive}, Event{Kind: FailNode})
		in.Nodes = nodes
		for _, o := range run(t, in).Outcomes {
			if o.MovedBytes == 0 || o.After.WaitingSlots > 0 {
				t.Errorf("%d nodes: %+v", nodes, o)
			}
		}
	}
}

// After several fill-ups, the slots of this fleet differ in size by a factor of 100. The forecast is then
// right only if the controller makes exactly the moves that it predicts.
func TestTheForecastHoldsForVeryUnequalSlots(t *testing.T) { simulate(t, randomFleet(672)) }

// A quarter of this fleet's free space becomes usable only when slots move off full drives. The forecast is then
// right only if it chooses between equally loaded drives as the controller does.
func TestTheForecastHoldsForALongSeriesOfRescues(t *testing.T) {
	testtier.Gate(t)
	simulate(t, randomFleet(584))
}

// This fleet has a wide scheme, and balances slots between nodes that both hold slots of the group.
func TestAMovingSlotIsLostOnlyOnce(t *testing.T) {
	testtier.Gate(t)
	simulate(t, randomFleet(308))
}

func TestASeedGivesTheSameResult(t *testing.T) {
	if a, b := simulate(t, randomFleet(2)), simulate(t, randomFleet(2)); !reflect.DeepEqual(a, b) {
		t.Errorf("two runs differ:\n%+v\n%+v", a, b)
	}
}

func TestParseEvent(t *testing.T) {
	for _, text := range []string{"fail-drive", "outage:4h", "outage:1h30m", "outage:50s", "add-node", "add-node:12x18TiB", "fill"} {
		if e, err := ParseEvent(text); err != nil || e.String() != text {
			t.Errorf("ParseEvent(%q) = %s, %v", text, e, err)
		}
	}
	for _, text := range []string{"", "outage", "outage:-1h", "outage:9000h", "add-node:", "add-node:0x1TiB", "add-node:12x1MiB", "fill:1", "overlap"} {
		if e, err := ParseEvent(text); err == nil {
			t.Errorf("ParseEvent(%q) = %s, want an error", text, e)
		}
	}
}
