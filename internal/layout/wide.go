package layout

import (
	"maps"
	"slices"
)

// BaseScheme is the widest scheme that a cluster reaches by growing. Only a new cluster gets a wider one.
var BaseScheme = Scheme{4, 2}

// wideSchemes are the schemes that a new cluster prefers to BaseScheme: by usable space, and then by parity.
var wideSchemes = []Scheme{{12, 4}, {8, 3}, {8, 4}, {6, 3}}

// oneNodeScheme is the only wide scheme for a single node, which may be the first of many. With twice the
// chunks and twice the parity of BaseScheme, it tolerates as many node failures once the others have joined.
var oneNodeScheme = Scheme{8, 4}

// wideScheme returns the first of wideSchemes that suits the drives, or else BaseScheme. DESIGN.md gives
// the reasons for the conditions, and a test in internal/fleetsim compares the result with a simulation.
func wideScheme(drives []Candidate) Scheme {
	c := newCluster(drives)
	if len(c.nodes) == 1 {
		if len(drives) > oneNodeScheme.Total() && c.try(oneNodeScheme).usesSpaceOf(c.try(BaseScheme)) {
			return oneNodeScheme
		}
		return BaseScheme
	}
	base := c.try(BaseScheme)
	for _, s := range wideSchemes {
		if len(drives)-c.largestNode() < s.Total() {
			continue // the loss of a node could not be rebuilt
		}
		if s.Total()%len(c.nodes) == 0 {
			continue // all nodes have their share of each group, so a drive would be rebuilt over one node's link
		}
		if t := c.try(s); t.toleratesAsMuchAs(base) && t.usesSpaceOf(base) && c.rebuildsEveryDrive(t) {
			return s
		}
	}
	return BaseScheme
}

// Suggested returns the scheme that a new cluster with these drives would get, if that is better than s: it
// is wider than BaseScheme, or needs less space, or s has become less tolerant than BaseScheme. Schemes that
// only an operator can have chosen get no suggestion.
func (s Scheme) Suggested(drives []Candidate) (to Scheme, ok bool) {
	if s != BaseScheme && !slices.Contains(wideSchemes, s) {
		return s, false
	}
	if to = AutoScheme(drives); to == s || !to.IsTop() {
		return s, false
	}
	if s == BaseScheme || to.UsableShare() > s.UsableShare() {
		return to, true
	}
	c := newCluster(drives)
	if len(drives) >= s.Total() && !c.try(s).tolerance.atLeast(c.try(BaseScheme).tolerance) {
		return to, true
	}
	return s, false
}

// UsableShare is the share of the drives' space that is left for large objects.
func (s Scheme) UsableShare() float64 { return float64(s.Data) / float64(s.Total()) }

// cluster is the drives for which a scheme is chosen.
type cluster struct {
	drives []Candidate
	places map[StoreID]place
	nodes  []nodeDrives // by place.node
}

type nodeDrives struct {
	place
	drives int
}

func newCluster(drives []Candidate) cluster {
	c, all := cluster{drives: drives, places: map[StoreID]place{}}, newPlaces()
	for _, d := range drives {
		at := all.of(d)
		if c.places[d.Store] = at; int(at.node) == len(c.nodes) {
			c.nodes = append(c.nodes, nodeDrives{place: at})
		}
		c.nodes[at.node].drives++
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
	tolerance domainFailures // of the worst group
	perNode   int            // the most slots that a group has on one node
	raw       float64        // how much of the drives can be filled with the full scheme
}

// try places some groups of a scheme. There must be enough drives for it. It does not balance them, which
// keeps their tolerance and can take minutes on thousands of drives.
func (c cluster) try(s Scheme) trial {
	groups, _ := NewGroups(s, c.drives, 32)
	t := trial{scheme: s, tolerance: domainFailures{MaxShards, MaxShards, MaxShards}}
	for _, g := range groups {
		slots := make([]place, len(g.Slots))
		for i, d := range g.Slots {
			slots[i] = c.places[d]
		}
		is := toleranceOf(slots, s)
		t.tolerance = domainFailures{min(t.tolerance.nodes, is.nodes), min(t.tolerance.racks, is.racks), min(t.tolerance.zones, is.zones)}
		t.perNode = max(t.perNode, slices.Max(slotsPer(slots, func(p place) int32 { return p.node })))
		t.groups = append(t.groups, slots)
	}
	t.raw = c.fillable(s, t.tolerance)
	return t
}

// fillable returns how much of the drives' weight the groups of a scheme can fill. If each slot position
// holds x over all groups, a drive takes at most x, and a node, rack or zone at most x for each slot that
// it may have. It searches for the largest x at which they take all positions together.
func (c cluster) fillable(s Scheme, keep domainFailures) float64 {
	width, low, high := float64(s.Total()), 0.0, 0.0
	limit := func(failures int) float64 {
		if failures == 0 {
			return width
		}
		return float64(int(s.Parity) / failures)
	}
	zones := newPicker(c.drives).zones
	for _, z := range zones {
		high += z.weight / width
	}
	for range 20 {
		x := (low + high) / 2
		taken := sumUpTo(width*x, zones, func(z zoneStores) float64 {
			return sumUpTo(limit(keep.zones)*x, z.racks, func(r rackStores) float64 {
				return sumUpTo(limit(keep.racks)*x, r.nodes, func(n nodeStores) float64 {
					return sumUpTo(limit(keep.nodes)*x, n.stores, func(d Candidate) float64 { return min(x, weight(d)) })
				})
			})
		})
		if taken < width*x*(1-1e-9) {
			high = x
		} else {
			low = x
		}
	}
	return width * low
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
	return t.tolerance.atLeast(base.tolerance) && (t.perNode == 1 || base.perNode > 1)
}

// usesSpaceOf reports whether the groups can fill unequal drives as well as those of base, within 2%.
func (t trial) usesSpaceOf(base trial) bool { return t.raw >= 0.98*base.raw }

// rebuildsEveryDrive reports whether each slot has another drive on which it keeps the trial's tolerance.
func (c cluster) rebuildsEveryDrive(t trial) bool {
	for _, slots := range t.groups {
		used := map[int32]int{}
		for _, p := range slots {
			used[p.node]++
		}
		hasSpare := func(n nodeDrives) bool { return used[n.node] < n.drives }
		after := slices.Clone(slots)
		for i, lost := range slots {
			takes := func(n nodeDrives) bool {
				after[i] = n.place
				return hasSpare(n) && toleranceOf(after, t.scheme).atLeast(t.tolerance)
			}
			if !hasSpare(c.nodes[lost.node]) && !slices.ContainsFunc(c.nodes, takes) {
				return false
			}
			after[i] = lost
		}
	}
	return true
}

// domainFailures is how many nodes, or racks, or zones can fail without loss, whichever they are.
type domainFailures struct{ nodes, racks, zones int }

func toleranceOf(slots []place, s Scheme) domainFailures {
	of := func(domain func(place) int32) int { return nodesTolerated(slotsPer(slots, domain), int(s.Parity)) }
	return domainFailures{
		nodes: of(func(p place) int32 { return p.node }),
		racks: of(func(p place) int32 { return p.rack }),
		zones: of(func(p place) int32 { return p.zone }),
	}
}

func (t domainFailures) atLeast(u domainFailures) bool {
	return t.nodes >= u.nodes && t.racks >= u.racks && t.zones >= u.zones
}

// slotsPer counts the slots in each failure domain that has any.
func slotsPer(slots []place, domain func(place) int32) []int {
	counts := make(map[int32]int, len(slots))
	for _, p := range slots {
		counts[domain(p)]++
	}
	return slices.Collect(maps.Values(counts))
}
