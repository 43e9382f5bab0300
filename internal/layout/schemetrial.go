package layout

import (
	"maps"
	"slices"
)

// This file evaluates candidate schemes for wideScheme, which chooses the scheme of a new cluster. A trial builds
// sample placement groups for a scheme, and measures their fault tolerance and how much of the drives they can
// fill. A "domain" is a failure domain: a node, rack or zone. A place is the node, rack and zone of a drive.

// cluster is the set of drives for which a scheme is being chosen.
type cluster struct {
	drives  []Candidate
	places  map[DriveID]place
	nodes   []nodeDrives // indexed by place.node
	domains [domainKinds]map[int32][]Candidate
}

type nodeDrives struct {
	place
	drives int
}

// The kinds of failure domains above a drive.
const (
	nodeDomain = iota
	rackDomain
	zoneDomain
	domainKinds
)

func (p place) domains() [domainKinds]int32 { return [...]int32{p.node, p.rack, p.zone} }

func newCluster(drives []Candidate) cluster {
	c, all := cluster{drives: drives, places: map[DriveID]place{}, domains: [...]map[int32][]Candidate{{}, {}, {}}}, newPlaces()
	for _, d := range drives {
		at := all.of(d)
		if c.places[d.Drive] = at; int(at.node) == len(c.nodes) {
			c.nodes = append(c.nodes, nodeDrives{place: at})
		}
		c.nodes[at.node].drives++
		for kind, domain := range at.domains() {
			c.domains[kind][domain] = append(c.domains[kind][domain], d)
		}
	}
	return c
}

func (c cluster) largestNode() (drives int) {
	for _, n := range c.nodes {
		drives = max(drives, n.drives)
	}
	return drives
}

// trial describes the sample groups of one scheme.
type trial struct {
	scheme    Scheme
	groups    [][]place
	tolerance [domainKinds]int // by kind of domain: how many domains can fail, in the worst case, without data loss
	most      [domainKinds]int // by kind of domain: the most slots that any group has in one domain
	fillable  float64          // the raw capacity, in GiB, that the groups can fill; see cluster.fillable
}

// try builds 32 sample groups of scheme s and evaluates them. There must be enough drives for s. A real cluster
// evens out the number of slots on each drive after it creates its groups, but try skips that step. The step would
// not change how the groups are spread over domains, and it can take minutes for thousands of drives of unequal
// size.
func (c cluster) try(s Scheme) trial {
	groups, _ := NewGroups(s, c.drives, 32)
	t := trial{scheme: s, tolerance: [...]int{MaxShards, MaxShards, MaxShards}}
	for _, g := range groups {
		slots := make([]place, len(g.Slots))
		for i, d := range g.Slots {
			slots[i] = c.places[d]
		}
		for kind, failures := range toleranceOf(slots, s) {
			t.tolerance[kind] = min(t.tolerance[kind], failures)
			t.most[kind] = max(t.most[kind], slices.Max(slices.Collect(maps.Values(slotsPer(slots, kind)))))
		}
		t.groups = append(t.groups, slots)
	}
	t.fillable = c.fillable(t)
	return t
}

// fillable estimates how much of the drives' capacity, in GiB, the trial's scheme can use. Let width be the number
// of slots in a group. All slots of one group hold the same amount of data. Let x be the data in one slot of each
// group, summed over all groups. The drives then hold width*x in total, which is the result. The function finds
// the largest feasible x by binary search, under these constraints:
//
//   - A drive holds at most x, because it has at most one slot of each group. It also holds at most its capacity.
//   - A domain holds at most x times t.most, the largest number of slots that a group has in one domain of that
//     kind.
//   - A domain that has at least n slots of every group must have the capacity for n*x (see leastShares).
func (c cluster) fillable(t trial) float64 {
	width := float64(t.scheme.Total())
	zones := newPicker(c.drives).zones
	shares := c.leastShares(t)
	var low, high float64
	for _, d := range c.drives {
		high += weight(d) / width
	}
	for range 20 {
		x := (low + high) / 2
		if t.fits(x, zones, shares) {
			low = x
		} else {
			high = x
		}
	}
	return width * low
}

// fits reports whether x meets the constraints of fillable.
func (t trial) fits(x float64, zones []zoneDrives, shares []share) bool {
	const rounding = 1 - 1e-9 // allows for floating-point error
	for _, s := range shares {
		if drivesHold(s.drives, x) < s.slots*x*rounding {
			return false
		}
	}
	var total float64
	for _, zone := range zones {
		total += t.zoneHolds(zone, x)
	}
	return total >= float64(t.scheme.Total())*x*rounding
}

// zoneHolds returns how much data a zone can hold if a slot holds x, given the limits on its nodes, its racks and itself.
func (t trial) zoneHolds(zone zoneDrives, x float64) float64 {
	var inZone float64
	for _, rack := range zone.racks {
		var inRack float64
		for _, node := range rack.nodes {
			inRack += min(drivesHold(node.drives, x), float64(t.most[nodeDomain])*x)
		}
		inZone += min(inRack, float64(t.most[rackDomain])*x)
	}
	return min(inZone, float64(t.most[zoneDomain])*x)
}

// drivesHold returns how much data the drives can hold together if each holds at most x.
func drivesHold(drives []Candidate, x float64) (sum float64) {
	for _, d := range drives {
		sum += min(x, weight(d))
	}
	return sum
}

// share is a constraint for fillable: the drives of one domain must together hold at least `slots` slots of every
// group.
type share struct {
	drives []Candidate
	slots  float64
}

// leastShares returns, for each domain, the minimum number of slots that it holds in every group.
//
// Groups are spread evenly, so all domains of one kind have the same minimum, except that a domain cannot hold
// more slots than it has drives. The minimum is the fewest slots that any sample group has in any domain of that
// kind. When finding it, leastShares ignores a domain in which the group uses every drive, because that count
// reflects only the size of the domain.
func (c cluster) leastShares(t trial) (shares []share) {
	for kind, domains := range c.domains {
		least := MaxShards
		for _, slots := range t.groups {
			counts := slotsPer(slots, kind)
			for domain, drives := range domains {
				if counts[domain] < len(drives) {
					least = min(least, counts[domain])
				}
			}
		}
		for _, drives := range domains {
			shares = append(shares, share{drives, float64(min(least, len(drives)))})
		}
	}
	return shares
}

// toleratesAsMuchAs reports whether t survives as many node, rack and zone failures as base. In addition, if base
// has at most one slot of a group on each node, the same must be true of t. The reason is that the write quorum
// lets an upload lose only one chunk, so a running upload survives a node failure only if that node has at most
// one slot of the upload's group.
func (t trial) toleratesAsMuchAs(base trial) bool {
	return atLeast(t.tolerance, base.tolerance) && (t.most[nodeDomain] == 1 || base.most[nodeDomain] > 1)
}

// usesSpaceOf reports whether the groups of t can fill at least 98% as much of the drives as the groups of base.
// The two can differ if the drives have unequal sizes.
func (t trial) usesSpaceOf(base trial) bool { return t.fillable >= 0.98*base.fillable }

// rebuildsEveryDrive reports whether every slot of the sample groups could be rebuilt on another drive without
// lowering the trial's fault tolerance.
func (c cluster) rebuildsEveryDrive(t trial) bool {
	for _, slots := range t.groups {
		used, after := slotsPer(slots, nodeDomain), slices.Clone(slots)
		hasSpare := func(n nodeDrives) bool { return used[n.node] < n.drives }
		for i, lost := range slots {
			takes := func(n nodeDrives) bool {
				after[i] = n.place
				return hasSpare(n) && atLeast(toleranceOf(after, t.scheme), t.tolerance)
			}
			if !hasSpare(c.nodes[lost.node]) && !slices.ContainsFunc(c.nodes, takes) {
				return false
			}
			after[i] = lost
		}
	}
	return true
}

func toleranceOf(slots []place, s Scheme) (failures [domainKinds]int) {
	for kind := range failures {
		failures[kind] = FailuresTolerated(slices.Collect(maps.Values(slotsPer(slots, kind))), int(s.Parity))
	}
	return failures
}

func atLeast(a, b [domainKinds]int) bool {
	return a[nodeDomain] >= b[nodeDomain] && a[rackDomain] >= b[rackDomain] && a[zoneDomain] >= b[zoneDomain]
}

// slotsPer counts the slots in each domain of the given kind. Domains without slots are omitted.
func slotsPer(slots []place, kind int) map[int32]int {
	counts := make(map[int32]int, len(slots))
	for _, p := range slots {
		counts[p.domains()[kind]]++
	}
	return counts
}
