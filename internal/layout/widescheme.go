package layout

import "slices"

// BaseScheme is the widest scheme, that is, the one with the most shards, to which a cluster switches
// automatically as drives are added. A wider scheme is chosen automatically only when a cluster is created.
var BaseScheme = Scheme{4, 2}

// wideSchemes are the schemes that a new cluster prefers to BaseScheme, in order of preference. Schemes that leave
// more usable space come first. If two leave the same space, the one with more parity shards comes first.
var wideSchemes = []Scheme{{12, 4}, {8, 3}, {8, 4}, {6, 3}}

// oneNodeScheme is the only scheme wider than BaseScheme that a new cluster with a single node may get. More nodes
// may join later, so the scheme must suit any number of nodes. This one has twice the data shards and twice the
// parity shards of BaseScheme, so it tolerates at least as many node failures as BaseScheme, however many nodes
// there are.
var oneNodeScheme = Scheme{8, 4}

// wideScheme returns the first of wideSchemes that suits the drives, or else BaseScheme. A scheme suits the drives
// if, in a trial with sample placement groups, it tolerates as many failures and fills the drives as well as
// BaseScheme, and every drive can be rebuilt elsewhere. "The scheme of a new cluster" in DESIGN.md gives the
// reasons for the conditions, and a test in cmd/partctl/internal/fleetsim compares the result with a simulation.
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
			continue // after the loss of the largest node, too few drives would remain to rebuild its slots
		}
		if s.Total()%len(c.nodes) == 0 {
			// Every node would have the same number of slots in each group. Moving a slot to another node would
			// lower the group's fault tolerance, so a lost drive could be rebuilt only on the other drives of the
			// same node. That node's network link would have to carry all the traffic of the rebuild.
			continue
		}
		if t := c.try(s); t.toleratesAsMuchAs(base) && t.usesSpaceOf(base) && c.rebuildsEveryDrive(t) {
			return s
		}
	}
	return BaseScheme
}

// Suggested returns the scheme that a new cluster with these drives would get, if that scheme is better than the
// current scheme s. The new scheme must be at least as wide as BaseScheme. It is then better if any of these is
// true:
//
//   - s is BaseScheme, and the new scheme is wider.
//   - The new scheme leaves more usable space than s.
//   - On these drives, s tolerates fewer failures than BaseScheme would.
//
// ok is false if there is no better scheme, or if s is neither BaseScheme nor one of wideSchemes.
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
	if len(drives) >= s.Total() && !atLeast(c.try(s).tolerance, c.try(BaseScheme).tolerance) {
		return to, true
	}
	return s, false
}

// UsableShare returns the fraction of the drives' space that holds data rather than parity, for large objects.
func (s Scheme) UsableShare() float64 { return float64(s.Data) / float64(s.Total()) }
