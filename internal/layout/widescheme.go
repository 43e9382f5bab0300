package layout

import "slices"

// BaseScheme is the widest scheme that a cluster reaches by growing. Only a new cluster gets a wider one.
var BaseScheme = Scheme{4, 2}

// wideSchemes are the schemes that a new cluster prefers to BaseScheme, in order of preference: the most usable
// space first, and then the most parity.
var wideSchemes = []Scheme{{12, 4}, {8, 3}, {8, 4}, {6, 3}}

// oneNodeScheme is the only wide scheme for a single node, which may be the first of many. With twice the
// chunks and twice the parity of BaseScheme, it tolerates as many node failures once the others have joined.
var oneNodeScheme = Scheme{8, 4}

// wideScheme returns the first of wideSchemes that suits the drives, or else BaseScheme. "The scheme of a new
// cluster" in DESIGN.md gives the reasons for the conditions, and a test in internal/fleetsim compares the result
// with a simulation.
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
			continue // too few drives would remain to rebuild the largest node
		}
		if s.Total()%len(c.nodes) == 0 {
			// Every node would have the same number of slots in each group. A lost drive would have to be rebuilt
			// within its own node, and that node's link would carry all the traffic.
			continue
		}
		if t := c.try(s); t.toleratesAsMuchAs(base) && t.usesSpaceOf(base) && c.rebuildsEveryDrive(t) {
			return s
		}
	}
	return BaseScheme
}

// Suggested returns the scheme that a new cluster with these drives would get, if that is better than the current
// scheme s. It is better if s is BaseScheme and the new scheme is wider, if it leaves more usable space, or if s
// now tolerates fewer failures than BaseScheme would. ok is false if there is no better scheme, or if s is neither
// BaseScheme nor one of wideSchemes.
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
