package layout

import (
	"maps"
	"slices"
)

// cluster is the drives for which a scheme is chosen.
type cluster struct {
	drives  []Candidate
	places  map[StoreID]place
	nodes   []nodeDrives // by place.node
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
	c, all := cluster{drives: drives, places: map[StoreID]place{}, domains: [...]map[int32][]Candidate{{}, {}, {}}}, newPlaces()
	for _, d := range drives {
		at := all.of(d)
		if c.places[d.Store] = at; int(at.node) == len(c.nodes) {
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

// trial describes the groups that a scheme would get.
type trial struct {
	scheme    Scheme
	groups    [][]place
	tolerance [domainKinds]int // how many domains of each kind may fail, whichever they are
	most      [domainKinds]int // slots of a group in one domain
	fillable  float64          // how much of the drives' weight the groups can fill
}

// try places some groups of a scheme. There must be enough drives for it. It does not balance them, which
// keeps their spread and can take minutes on thousands of unequal drives.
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

// fillable searches for the largest x that the groups can hold in each of their slots, added up over all
// groups. A drive takes at most x. A domain takes x for each slot that every group has there, and at most
// x for each that any group may have.
func (c cluster) fillable(t trial) float64 {
	width, low, high := float64(t.scheme.Total()), 0.0, 0.0
	for _, d := range c.drives {
		high += weight(d) / width
	}
	zones, shares := newPicker(c.drives).zones, c.leastShares(t)
	for range 20 {
		x := (low + high) / 2
		ofDrive := func(d Candidate) float64 { return min(x, weight(d)) }
		lacks := func(slots, taken float64) bool { return taken < slots*x*(1-1e-9) }
		taken := sumUpTo(width*x, zones, func(z zoneStores) float64 {
			return sumUpTo(float64(t.most[zoneDomain])*x, z.racks, func(r rackStores) float64 {
				return sumUpTo(float64(t.most[rackDomain])*x, r.nodes, func(n nodeStores) float64 {
					return sumUpTo(float64(t.most[nodeDomain])*x, n.stores, ofDrive)
				})
			})
		})
		if lacks(width, taken) || slices.ContainsFunc(shares, func(s share) bool { return lacks(s.slots, sumUpTo(width*x, s.drives, ofDrive)) }) {
			high = x
		} else {
			low = x
		}
	}
	return width * low
}

// share is how many slots of every group some drives must hold.
type share struct {
	drives []Candidate
	slots  float64
}

// leastShares returns the share of each domain. Groups are spread evenly, so that is the fewest slots
// that a group has in any domain of its kind which could take more.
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

func sumUpTo[T any](limit float64, items []T, of func(T) float64) (sum float64) {
	for _, item := range items {
		sum += of(item)
	}
	return min(sum, limit)
}

// toleratesAsMuchAs compares the failures that lose no data, and those that interrupt no upload. The write
// quorum lets an upload continue without one chunk, so without a node only if that has a single slot.
func (t trial) toleratesAsMuchAs(base trial) bool {
	return atLeast(t.tolerance, base.tolerance) && (t.most[nodeDomain] == 1 || base.most[nodeDomain] > 1)
}

// usesSpaceOf reports whether the groups can fill unequal drives as well as those of base, within 2%.
func (t trial) usesSpaceOf(base trial) bool { return t.fillable >= 0.98*base.fillable }

// rebuildsEveryDrive reports whether each slot has another drive on which it keeps the trial's tolerance.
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

// slotsPer counts the slots in each domain of a kind that has any.
func slotsPer(slots []place, kind int) map[int32]int {
	counts := make(map[int32]int, len(slots))
	for _, p := range slots {
		counts[p.domains()[kind]]++
	}
	return counts
}
