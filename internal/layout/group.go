package layout

import (
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
)

// Candidate is a store that may hold slots of new groups.
type Candidate struct {
	Store         StoreID
	Node          NodeID
	Zone          string
	CapacityBytes int64 // weight
	FreeBytes     int64 // matters only where a Fleet has Bytes
	Refuses       bool  // it takes no chunks now, so a Plan gives it no further slot

	// Space is the same for stores that use the same free space, as on one file system. Each of them
	// has all of it in FreeBytes. If it is "", the store shares with no other.
	Space string
}

// GroupCount is how many groups a new cluster of n stores gets when each group
// has width slots: a few dozen per set of stores, so that losing width stores
// at once hits few groups and every store has many partners.
func GroupCount(n, width int) int { return min(max(32*n/width, 32), MaxGroups) }

// NewGroups makes count groups of scheme.Total() slots each, spread as wide as can be by
// weighted rendezvous hashing: no node has two slots while another has none, and then no
// zone more than it must, and no rack. One store alone may have groups of copies, whose other
// slots are left empty; with others that are too few there are none.
func NewGroups(scheme Scheme, candidates []Candidate, count int) ([]Group, error) {
	if len(candidates) < scheme.Total() && (len(candidates) != 1 || scheme.Data != 1) {
		return nil, fmt.Errorf("scheme %s needs %d drives, but there are %d", scheme, scheme.Total(), len(candidates))
	}
	groups, purpose := make([]Group, count), Purpose{Class: StandardClass, Scheme: scheme}
	p := newPicker(candidates)
	var wg sync.WaitGroup
	workers := min(runtime.GOMAXPROCS(0), count)
	for w := range workers { // groups do not depend on each other
		wg.Go(func() {
			for i := w; i < count; i += workers {
				groups[i] = Group{ID: GroupID(i), Epoch: 1, Slots: p.slots(GroupID(i), scheme.Total()), Purpose: purpose}
			}
		})
	}
	wg.Wait()
	return groups, nil
}

// picker draws a zone, a rack in it, a node in that and a store of it, each by weighted
// rendezvous hashing. A store is drawn as often as if it competed with all the others
// at once, and only its zone, rack and node have to be asked.
type picker struct{ zones []zoneStores }

type zoneStores struct {
	hash   uint64
	weight float64
	racks  []rackStores
}

type rackStores struct {
	hash   uint64
	weight float64
	nodes  []nodeStores
}

type nodeStores struct {
	hash   uint64
	weight float64
	stores []Candidate
}

func newPicker(candidates []Candidate) *picker {
	p := &picker{}
	zones, racks, nodes := map[string]int32{}, map[string]int32{}, map[NodeID]int32{}
	for _, c := range candidates {
		z := number(zones, zoneOf(c.Zone))
		if int(z) == len(p.zones) {
			p.zones = append(p.zones, zoneStores{hash: hashName(zoneOf(c.Zone))})
		}
		zone := &p.zones[z]
		r, known := racks[c.Zone]
		if !known {
			r = int32(len(zone.racks))
			racks[c.Zone] = r
			zone.racks = append(zone.racks, rackStores{hash: hashName(c.Zone)})
		}
		rack := &zone.racks[r]
		n, known := nodes[c.Node]
		if !known {
			n = int32(len(rack.nodes))
			nodes[c.Node] = n
			rack.nodes = append(rack.nodes, nodeStores{hash: mix(binary.BigEndian.Uint64(c.Node[:8]), binary.BigEndian.Uint64(c.Node[8:]))})
		}
		node := &rack.nodes[n]
		node.stores = append(node.stores, c)
		node.weight += weight(c)
		rack.weight += weight(c)
		zone.weight += weight(c)
	}
	return p
}

// drawn is what a group has of a zone or a rack, and what it may still have in this round.
type drawn struct {
	slots  int
	weight float64 // sums are exact, so 0 when there is none
	racks  []drawn // of a zone
	nodes  []int32 // of a rack, each as often as it was drawn
}

// slots draws the slots of a group in rounds, in each of which a node has one: in a zone
// that has as few as any with such a node, and a rack of it that has. What no store is left
// for stays empty.
func (p *picker) slots(group GroupID, width int) []StoreID {
	slots, zones, left := make([]StoreID, 0, width), make([]drawn, len(p.zones)), 0.0
	for round := 0; len(slots) < width; {
		if left == 0 {
			if left = p.begin(zones, round); left == 0 {
				break
			}
			round++
		}
		z := scarcest(zones, func(i int) uint64 { return mix(uint64(group), p.zones[i].hash) })
		zone := &zones[z]
		r := 0
		if len(zone.racks) > 1 {
			r = scarcest(zone.racks, func(i int) uint64 { return mix(uint64(group), p.zones[z].racks[i].hash) })
		}
		rack, nodes := &zone.racks[r], p.zones[z].racks[r].nodes
		n := earliest(len(nodes), func(i int) (uint64, float64) {
			if rack.has(i) != round-1 || len(nodes[i].stores) < round {
				return 0, 0
			}
			return mix(uint64(group), nodes[i].hash), nodes[i].weight
		})
		rack.nodes = append(rack.nodes, int32(n))
		for _, d := range []*drawn{zone, rack} {
			d.slots, d.weight = d.slots+1, d.weight-nodes[n].weight
		}
		left -= nodes[n].weight
		stores := nodes[n].stores
		s := earliest(len(stores), func(i int) (uint64, float64) {
			if slices.Contains(slots, stores[i].Store) {
				return 0, 0
			}
			return draw(group, stores[i].Store), weight(stores[i])
		})
		slots = append(slots, stores[s].Store)
	}
	return slots[:width]
}

// begin begins a round, after so many: each node with a further store may be drawn once
// more.
func (p *picker) begin(zones []drawn, rounds int) (left float64) {
	for z, zone := range p.zones {
		if zones[z].racks == nil {
			zones[z].racks = make([]drawn, len(zone.racks))
		}
		zones[z].weight = 0
		for r, rack := range zone.racks {
			weight := rack.weight
			if rounds > 0 {
				weight = 0
				for _, n := range rack.nodes {
					if len(n.stores) > rounds {
						weight += n.weight
					}
				}
			}
			zones[z].racks[r].weight = weight
			zones[z].weight += weight
		}
		left += zones[z].weight
	}
	return left
}

// has is how often a node was drawn.
func (d *drawn) has(node int) (times int) {
	for _, n := range d.nodes {
		if int(n) == node {
			times++
		}
	}
	return times
}

// scarcest draws one of those that have the fewest slots and may have more.
func scarcest(of []drawn, hash func(int) uint64) int {
	fewest := math.MaxInt
	for _, d := range of {
		if d.weight > 0 {
			fewest = min(fewest, d.slots)
		}
	}
	return earliest(len(of), func(i int) (uint64, float64) {
		if of[i].slots > fewest {
			return 0, 0
		}
		return hash(i), of[i].weight
	})
}

// earliest is which of n comes first when each takes as long as the exponential
// variate of its hash, divided by its weight. Without a weight it never comes; -1 if
// none does.
func earliest(n int, of func(int) (hash uint64, weight float64)) int {
	first, least := -1, math.Inf(1)
	for i := range n {
		hash, weight := of(i)
		if (1-uniform(hash))/weight >= least { // -log(u) is at least 1-u, and slow
			continue
		}
		if at := exponential(hash) / weight; at < least {
			first, least = i, at
		}
	}
	return first
}

// uniform makes a number from 0 to 1 of a hash.
func uniform(hash uint64) float64 { return (float64(hash>>11) + 0.5) / (1 << 53) }

// exponential makes a variate with a mean of 1 of a hash.
func exponential(hash uint64) float64 { return -math.Log(uniform(hash)) }

func hashName(s string) uint64 {
	h := mix(uint64(len(s)))
	for _, b := range []byte(s) {
		h = mix(h, uint64(b))
	}
	return h
}

// draw is the hash with which a store competes for a group.
func draw(group GroupID, s StoreID) uint64 {
	return mix(uint64(group), binary.BigEndian.Uint64(s[:8]), binary.BigEndian.Uint64(s[8:]))
}
