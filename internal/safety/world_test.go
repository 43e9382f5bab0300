package safety_test

import (
	"fmt"
	"math/bits"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// condition is the state of one node, which has one drive.
type condition int

const (
	well      condition = iota
	promoted            // by an operator
	dead                // offline, and not given up yet
	lost                // offline for long with its drive out, although an operator has promoted it
	full                // no space for the registry
	tight               // low on space for the registry
	draining            // its drive
	announced           // in maintenance, and still running
	conditions
)

// world is a cluster as the oracle sees it. A set of nodes is a bit mask. Nothing here calls the product.
type world struct {
	nodes  []condition
	voters uint
	scheme layout.Scheme
	groups []uint
}

func (w world) String() string {
	return fmt.Sprintf("nodes %v, voters %b, scheme %s", w.nodes, w.voters, w.scheme)
}

func (w world) that(are ...condition) (set uint) {
	for i, c := range w.nodes {
		if slices.Contains(are, c) {
			set |= 1 << i
		}
	}
	return set
}

func (w world) all() uint { return 1<<len(w.nodes) - 1 }

func (w world) hasQuorum(off uint) bool {
	return 2*bits.OnesCount(w.voters&^off&^w.that(dead, lost, full)) > bits.OnesCount(w.voters)
}

func (w world) mayGrow() bool {
	return 2*bits.OnesCount(w.voters&^w.that(full, tight)) > bits.OnesCount(w.voters)
}

func (w world) reads(group, off uint) bool {
	return bits.OnesCount(group&^off&^w.that(dead, lost)) >= int(w.scheme.Data)
}

func (w world) readsAll(off uint) bool {
	return !slices.ContainsFunc(w.groups, func(g uint) bool { return !w.reads(g, off) })
}

// losesRead reports whether a group can be read without the nodes in before, but not without those in after.
func (w world) losesRead(before, after uint) bool {
	return slices.ContainsFunc(w.groups, func(g uint) bool { return w.reads(g, before) && !w.reads(g, after) })
}

// tolerance tries all sets of failures. Of two nodes, either has the whole registry, from which an operator can recover.
func (w world) tolerance() int {
	least := len(w.nodes)
	for off := range w.all() + 1 {
		registry := w.hasQuorum(off) || len(w.nodes) == 2 && w.all()&^off&^w.that(dead, lost, full) != 0
		if !registry || !w.readsAll(off) {
			least = min(least, bits.OnesCount(off))
		}
	}
	return max(least-1, 0)
}

// subsets returns the subsets of a set that have the given size.
func subsets(of uint, size int) (all []uint) {
	for set := range of + 1 {
		if set&^of == 0 && bits.OnesCount(set) == size {
			all = append(all, set)
		}
	}
	return all
}

// withScheme spreads groups over all combinations of nodes. The data of lost nodes is rebuilt if there are enough others.
func (w world) withScheme(s layout.Scheme) world {
	if w.scheme, w.groups = s, subsets(w.all()&^w.that(lost), s.Total()); len(w.groups) == 0 {
		w.groups = subsets(w.all(), s.Total())
	}
	return w
}

// eachWorld calls f for all clusters of one to six nodes that have a quorum, apart from permutations.
func eachWorld(f func(world)) {
	var grow func(nodes []condition, size, voters int)
	grow = func(nodes []condition, size, voters int) {
		if len(nodes) == size {
			if w := (world{nodes: slices.Clone(nodes), voters: 1<<voters - 1}); w.hasQuorum(0) {
				f(w)
			}
			return
		}
		first := well
		if len(nodes) != 0 && len(nodes) != voters {
			first = nodes[len(nodes)-1]
		}
		for c := first; c < conditions; c++ {
			grow(append(nodes, c), size, voters)
		}
	}
	for _, shape := range [][2]int{{1, 1}, {2, 1}, {3, 3}, {4, 3}, {5, 3}, {5, 5}, {6, 5}} {
		grow(nil, shape[0], shape[1])
	}
}

func schemesFor(nodes int) []layout.Scheme {
	all := []layout.Scheme{
		{Data: 1}, {Data: 1, Parity: 1}, {Data: 2, Parity: 1}, {Data: 2, Parity: 2}, {Data: 3, Parity: 2}, {Data: 4, Parity: 2},
	}
	if nodes < 5 {
		return all[nodes-1 : nodes]
	}
	return []layout.Scheme{all[2], all[nodes-1]}
}
