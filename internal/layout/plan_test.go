package layout

import (
	"cmp"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

// Holdings returns how many slots each drive holds.
func Holdings(groups []Group) map[DriveID]int {
	held := map[DriveID]int{}
	for _, g := range groups {
		for _, s := range g.Slots {
			held[s]++
		}
	}
	return held
}

// neighbours counts the other slots of a group by node and by zone.
func (f *Fleet) neighbours(g Group, slot int) (nodes map[NodeID]int, zones map[string]int) {
	nodes, zones = map[NodeID]int{}, map[string]int{}
	for i, s := range g.Slots {
		if i != slot {
			nodes[f.Places[s].Node]++
			zones[f.Places[s].Zone]++
		}
	}
	return nodes, zones
}

// slowBalance is a reference implementation of Plan.Balance that computes everything from scratch.
func (f *Fleet) slowBalance(groups []Group) (Change, bool) {
	held := Holdings(groups)
	removalGain := func(c Candidate) float64 { return (float64(held[c.Drive]) - 0.5) / weight(c) }
	additionCost := func(c Candidate) float64 { return (float64(held[c.Drive]) + 0.5) / weight(c) }
	mostLoaded, leastLoaded := slices.Clone(f.Takers), slices.Clone(f.Takers)
	slices.SortStableFunc(mostLoaded, func(a, b Candidate) int { return cmp.Compare(removalGain(b), removalGain(a)) })
	slices.SortStableFunc(leastLoaded, func(a, b Candidate) int { return cmp.Compare(additionCost(a), additionCost(b)) })
	for _, from := range mostLoaded {
		for _, to := range leastLoaded {
			if removalGain(from) <= additionCost(to)*(1+1e-9) {
				break
			}
			best, most, ok := Change{}, uint64(0), false
			for _, g := range groups {
				slot := slices.Index(g.Slots, from.Drive)
				if slot < 0 || slices.Contains(g.Slots, to.Drive) || g.AnyUnsettled() {
					continue
				}
				nodes, zones := f.neighbours(g, slot)
				if d := draw(g.ID, to.Drive); nodes[to.Node] <= nodes[from.Node] && zones[to.Zone] <= zones[from.Zone] && (!ok || d > most) {
					best, most, ok = Change{Group: g, Slot: uint8(slot), To: to.Drive}, d, true
				}
			}
			if ok {
				return best, true
			}
		}
	}
	return Change{}, false
}

// costs returns the values that Plan.NextHolder minimizes, the most significant first. ok is false if the drive is
// not eligible for the slot.
func (f *Fleet) costs(held map[DriveID]int, g Group, slot int, to Candidate) (costs []float64, ok bool) {
	nodes, zones := f.neighbours(g, slot)
	formers := 0
	for i := range g.Moves {
		for _, s := range g.Formers(uint8(i)) {
			if i != slot && f.Places[s].Node == to.Node {
				formers++
			}
		}
	}
	costs = []float64{float64(nodes[to.Node]), float64(formers), float64(zones[to.Zone]), float64(held[to.Drive]+1) / weight(to)}
	return costs, !slices.Contains(g.Slots, to.Drive)
}

func (f *Fleet) checkNextHolder(t *testing.T, p *Plan, group, slot int) Change {
	t.Helper()
	held, g := Holdings(p.Groups), p.Groups[group]
	var least []float64
	for _, c := range f.Takers {
		if costs, ok := f.costs(held, g, slot, c); ok && (least == nil || slices.Compare(costs, least) < 0) {
			least = costs
		}
	}
	to, ok := p.NextHolder(g.ID, uint8(slot))
	if ok != (least != nil) {
		t.Fatalf("slot %d of group %d has a next holder: %t; want %t", slot, group, ok, least != nil)
	}
	if ok {
		if costs, may := f.costs(held, g, slot, f.Places[to]); !may || !slices.Equal(costs, least) {
			t.Fatalf("the next holder of slot %d of group %d costs %v, allowed %t; the least is %v", slot, group, costs, may, least)
		}
	}
	return Change{Group: g, Slot: uint8(slot), To: to}
}

// randomFleet returns nodes with one to three drives of different capacities, in zones of different sizes.
func randomFleet(r *rand.Rand) *Fleet {
	f := &Fleet{Places: map[DriveID]Candidate{}}
	zones := 1 + r.IntN(5)
	for range 6 + r.IntN(8) {
		node, zone := NewNodeID(), string(rune('a'+r.IntN(zones)))
		for range 1 + r.IntN(3) {
			c := Candidate{Drive: NewDriveID(), Node: node, Zone: zone, CapacityBytes: int64(1+r.IntN(4)) << 40}
			f.Takers, f.Places[c.Drive] = append(f.Takers, c), c
		}
	}
	return f
}

// A Plan updates its counters incrementally. After any sequence of changes, it must make the same choices as an
// implementation that computes everything from scratch.
func TestIncrementalPlanMatchesRecomputation(t *testing.T) {
	r := testrand.New(t)
	for range 20 {
		f := randomFleet(r)
		groups, err := NewGroups(Scheme{3, 1 + uint8(r.IntN(3))}, f.Takers, 40)
		if err != nil {
			t.Fatal(err)
		}
		for i := range groups {
			if r.IntN(8) == 0 { // one slot of the group is moving
				slot := r.IntN(len(groups[i].Slots))
				groups[i].Moves = make([]Move, len(groups[i].Slots))
				groups[i].Moves[slot] = Move{Former: f.Takers[r.IntN(len(f.Takers))].Drive, Epoch: 2}
				for range r.IntN(4) { // the slot has had earlier holders too
					groups[i].Past = append(groups[i].Past, Past{uint8(slot), f.Takers[r.IntN(len(f.Takers))].Drive})
				}
			}
		}
		for range 1 + r.IntN(3) { // drives that hold slots but may not be given more
			i := r.IntN(len(f.Takers))
			f.Takers = slices.Delete(f.Takers, i, i+1)
		}
		p := f.Plan(groups)
		for range 60 {
			if r.IntN(2) == 0 {
				g := r.IntN(len(groups))
				c := f.checkNextHolder(t, p, g, r.IntN(len(groups[g].Slots)))
				if !c.To.IsZero() {
					p.Apply(c)
				}
				continue
			}
			got, ok := p.Balance()
			want, wantOK := f.slowBalance(p.Groups)
			if ok != wantOK || !reflect.DeepEqual(got, want) {
				t.Fatalf("Balance = %+v, %t; recomputed: %+v, %t", got, ok, want, wantOK)
			}
			if ok {
				p.Apply(got)
			}
		}
		held := Holdings(p.Groups)
		for _, c := range f.Takers {
			if p.Held(c.Drive) != held[c.Drive] {
				t.Fatalf("a store has %d slots, recomputed %d", p.Held(c.Drive), held[c.Drive])
			}
		}
	}
}

// The shortcut in drawWeighted must pick the same winner as computing every score.
func TestDrawWeightedPicksTheLowestScore(t *testing.T) {
	r := testrand.New(t)
	for range 2000 {
		n := r.IntN(12)
		hashes, weights := make([]uint64, n), make([]float64, n)
		want, least := -1, math.Inf(1)
		for i := range n {
			hashes[i], weights[i] = r.Uint64(), float64(r.IntN(4)) // some weights are 0
			if at := exponential(hashes[i]) / weights[i]; at < least {
				want, least = i, at
			}
		}
		if got := drawWeighted(n, func(i int) (uint64, float64) { return hashes[i], weights[i] }); got != want {
			t.Fatalf("%d comes first of hashes %x and weights %v, want %d", got, hashes, weights, want)
		}
	}
}

// Zones, nodes and drives get the slots of new groups in proportion to their capacities. Drawing level by level
// gives the same distribution as a single draw among all drives.
func TestNewGroupsDrawsByCapacity(t *testing.T) {
	seed := rand.New(rand.NewPCG(1, 2)) // fixed, because the IDs determine the choices of NewGroups
	var drives []Candidate
	for z := range 8 {
		for range 3 {
			var node NodeID
			fill(seed, node[:])
			for s := range 2 {
				c := Candidate{Node: node, Zone: string(rune('a' + z)), CapacityBytes: int64(1+z%2+2*s) << 40}
				fill(seed, c.Drive[:])
				drives = append(drives, c)
			}
		}
	}
	const count = 40000
	first := map[DriveID]int{}
	groups, err := NewGroups(Scheme{1, 1}, drives, count)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range groups {
		first[g.Slots[0]]++
	}
	total := 0.0
	for _, c := range drives {
		total += weight(c)
	}
	for _, c := range drives {
		want := count * weight(c) / total
		if got := float64(first[c.Drive]); math.Abs(got-want) > 5*math.Sqrt(want) {
			t.Errorf("a store of weight %.0f is drawn first %.0f times of %d, want about %.0f", weight(c), got, count, want)
		}
	}
}

func fill(r *rand.Rand, b []byte) {
	for i := range b {
		b[i] = byte(r.Uint32())
	}
}
