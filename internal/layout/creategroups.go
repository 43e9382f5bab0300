package layout

import (
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
)

// This file creates placement groups: it chooses the initial drive for each slot (position) of a group. A drive's
// weight is proportional to its capacity, and the weight of a node, rack or zone is the sum over its drives.

// Candidate describes a drive that may hold slots of placement groups.
type Candidate struct {
	Drive         DriveID
	Node          NodeID
	Zone          string
	CapacityBytes int64 // determines the drive's share of the slots
	FreeBytes     int64 // used only when planning slot moves, and only if the sizes of the slots (Fleet.Bytes) are known
	Refuses       bool  // the drive accepts no chunks now, so no slots are moved to it

	// Space names the pool of free space that the drive shares with other drives, for example because they are
	// directories on one file system. Each of those drives reports the free space of the whole pool in FreeBytes.
	// Space is "" if the drive does not share its free space.
	Space string
	// Disk names the physical disk of the drive. Drives on one disk fail together. Disk is "" if it is unknown.
	Disk string
}

// GroupCount returns how many groups a new cluster of n drives gets if each group has width slots. It aims for 32
// slots per drive, which is a compromise. With more groups, it would be more likely that drives which fail at the
// same time belong to the same group. With fewer groups, each drive would have groups in common with fewer other
// drives, so fewer drives would share the work of rebuilding it.
func GroupCount(n, width int) int { return min(max(32*n/width, 32), MaxGroups) }

// NewGroups creates count groups of scheme.Total() slots each, and chooses their drives by weighted rendezvous
// hashing. It spreads each group as widely as possible: no node gets a second slot while another node has none,
// and within that rule the slots are spread evenly over zones and then racks.
//
// It returns an error if there are fewer candidates than slots. The exception is a single drive with a 1+m scheme
// (plain copies). That drive gets the first slot of each group, and the other slots stay empty.
func NewGroups(scheme Scheme, candidates []Candidate, count int) ([]Group, error) {
	if len(candidates) < scheme.Total() && (len(candidates) != 1 || scheme.Data != 1) {
		return nil, fmt.Errorf("scheme %s needs %d drives, but there are %d", scheme, scheme.Total(), len(candidates))
	}
	groups, purpose := make([]Group, count), Purpose{Class: StandardClass, Scheme: scheme}
	p := newPicker(candidates)
	var wg sync.WaitGroup
	workers := min(runtime.GOMAXPROCS(0), count)
	for w := range workers { // the groups can be built in parallel, because they do not depend on each other
		wg.Go(func() {
			for i := w; i < count; i += workers {
				groups[i] = Group{ID: GroupID(i), Epoch: 1, Slots: p.slots(GroupID(i), scheme.Total()), Purpose: purpose}
			}
		})
	}
	wg.Wait()
	return groups, nil
}

// picker is the tree of zones, racks, nodes and drives from which the drives of a group are drawn. It draws a
// zone, then a rack in that zone, a node in that rack and a drive of that node, each by weighted rendezvous
// hashing. This picks a drive with the same probability as a single draw among all drives, but computes far fewer
// hashes.
//
// Candidate.Zone may be a path, such as eu1/r12. The first element names the zone, and the whole path names the
// rack.
type picker struct{ zones []zoneDrives }

type zoneDrives struct {
	hash   uint64
	weight float64
	racks  []rackDrives
}

type rackDrives struct {
	hash   uint64
	weight float64
	nodes  []nodeStores
}

type nodeStores struct {
	hash   uint64
	weight float64
	drives []Candidate
}

func newPicker(candidates []Candidate) *picker {
	p := &picker{}
	zones, racks, nodes := map[string]int32{}, map[string]int32{}, map[NodeID]int32{}
	for _, c := range candidates {
		z := number(zones, zoneOf(c.Zone))
		if int(z) == len(p.zones) {
			p.zones = append(p.zones, zoneDrives{hash: hashName(zoneOf(c.Zone))})
		}
		zone := &p.zones[z]
		r, known := racks[c.Zone]
		if !known {
			r = int32(len(zone.racks))
			racks[c.Zone] = r
			zone.racks = append(zone.racks, rackDrives{hash: hashName(c.Zone)})
		}
		rack := &zone.racks[r]
		n, known := nodes[c.Node]
		if !known {
			n = int32(len(rack.nodes))
			nodes[c.Node] = n
			rack.nodes = append(rack.nodes, nodeStores{hash: mix(binary.BigEndian.Uint64(c.Node[:8]), binary.BigEndian.Uint64(c.Node[8:]))})
		}
		node := &rack.nodes[n]
		node.drives = append(node.drives, c)
		node.weight += weight(c)
		rack.weight += weight(c)
		zone.weight += weight(c)
	}
	return p
}

// drawn is the state of one zone or rack while picker.slots fills a group.
type drawn struct {
	slots int
	// weight is the total weight of the nodes that may still be drawn in the current round (see picker.slots). It
	// is exactly 0 if there are none.
	weight float64
	racks  []drawn // for a zone, the state of its racks
	nodes  []int32 // for a rack, the indexes of the nodes drawn so far; a node appears once for each time it was drawn
}

// slots draws the drives for the slots of a group. It works in rounds. A node is eligible if it has an unused
// drive and has not been drawn in the current round, and a new round begins when no node is eligible. Each draw
// considers the zones that have an eligible node, and picks one that has the fewest slots so far. It then picks a
// rack of that zone by the same rule. If the drives run out, the remaining slots stay empty.
func (p *picker) slots(group GroupID, width int) []DriveID {
	slots, zones, left := make([]DriveID, 0, width), make([]drawn, len(p.zones)), 0.0
	for round := 0; len(slots) < width; {
		if left == 0 {
			if left = p.begin(zones, round); left == 0 {
				break
			}
			round++
		}
		z := drawLeastUsed(zones, func(i int) uint64 { return mix(uint64(group), p.zones[i].hash) })
		zone := &zones[z]
		r := 0
		if len(zone.racks) > 1 {
			r = drawLeastUsed(zone.racks, func(i int) uint64 { return mix(uint64(group), p.zones[z].racks[i].hash) })
		}
		rack, nodes := &zone.racks[r], p.zones[z].racks[r].nodes
		n := drawWeighted(len(nodes), func(i int) (uint64, float64) {
			if rack.has(i) != round-1 || len(nodes[i].drives) < round {
				return 0, 0
			}
			return mix(uint64(group), nodes[i].hash), nodes[i].weight
		})
		rack.nodes = append(rack.nodes, int32(n))
		for _, d := range []*drawn{zone, rack} {
			d.slots, d.weight = d.slots+1, d.weight-nodes[n].weight
		}
		left -= nodes[n].weight
		drives := nodes[n].drives
		s := drawWeighted(len(drives), func(i int) (uint64, float64) {
			if slices.Contains(slots, drives[i].Drive) {
				return 0, 0
			}
			return draw(group, drives[i].Drive), weight(drives[i])
		})
		slots = append(slots, drives[s].Drive)
	}
	return slots[:width]
}

// begin starts a new round, given the number of rounds already completed. Every node that still has an unused
// drive becomes eligible again. It returns the total weight of those nodes.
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
					if len(n.drives) > rounds {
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

// has returns how many times a node of the rack has been drawn.
func (d *drawn) has(node int) (times int) {
	for _, n := range d.nodes {
		if int(n) == node {
			times++
		}
	}
	return times
}

// drawLeastUsed draws one of the given zones or racks, and returns its index. It considers only those that still
// have an eligible node, and among them only those with the fewest slots.
func drawLeastUsed(of []drawn, hash func(int) uint64) int {
	fewest := math.MaxInt
	for _, d := range of {
		if d.weight > 0 {
			fewest = min(fewest, d.slots)
		}
	}
	return drawWeighted(len(of), func(i int) (uint64, float64) {
		if of[i].slots > fewest {
			return 0, 0
		}
		return hash(i), of[i].weight
	})
}

// drawWeighted picks one of n items by weighted rendezvous hashing, and returns its index. The callback returns
// the hash and weight of item i. The item's score is exponential(hash)/weight, and the lowest score wins. An item
// of weight 0 never wins. The result is -1 if all weights are 0.
func drawWeighted(n int, of func(int) (hash uint64, weight float64)) int {
	first, least := -1, math.Inf(1)
	for i := range n {
		hash, weight := of(i)
		// skip the slow logarithm: 1-uniform(hash) is a lower bound of exponential(hash), so this item's score
		// cannot be the lowest
		if (1-uniform(hash))/weight >= least {
			continue
		}
		if at := exponential(hash) / weight; at < least {
			first, least = i, at
		}
	}
	return first
}

// uniform maps a hash to a uniformly distributed number between 0 and 1.
func uniform(hash uint64) float64 { return (float64(hash>>11) + 0.5) / (1 << 53) }

// exponential maps a hash to an exponentially distributed number with mean 1.
func exponential(hash uint64) float64 { return -math.Log(uniform(hash)) }

func hashName(s string) uint64 {
	h := mix(uint64(len(s)))
	for _, b := range []byte(s) {
		h = mix(h, uint64(b))
	}
	return h
}

// draw returns the rendezvous hash of a group and a drive.
func draw(group GroupID, s DriveID) uint64 {
	return mix(uint64(group), binary.BigEndian.Uint64(s[:8]), binary.BigEndian.Uint64(s[8:]))
}
