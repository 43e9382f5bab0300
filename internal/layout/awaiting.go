package layout

import (
	"slices"
	"sort"
)

// When a backup is restored onto other machines, its part records still name the placement groups of the old cluster.
// Those groups are marked AwaitsData, and come before all others. A part leaves them when its data is stored again.

// RestoredElsewhere reports whether the cluster was ever restored onto other machines. If not, no part awaits its data.
func RestoredElsewhere(groups []Group) bool { return len(groups) > 0 && groups[0].AwaitsData }

// AwaitsData reports whether the data of a part has yet to be restored from a backup. An empty part needs none.
func AwaitsData(groups []Group, l Layout) bool {
	return len(l.Slots) > 0 && int64(l.Group) < int64(len(groups)) && groups[l.Group].AwaitsData
}

// AwaitsGroups reports whether the cluster was restored onto other machines, and has no groups for new parts yet.
func AwaitsGroups(groups []Group) bool {
	return RestoredElsewhere(groups) && !slices.ContainsFunc(groups[firstOwnGroup(groups):], func(g Group) bool { return !g.Old })
}

// firstOwnGroup returns the index of the first group that did not come from a backup of other machines.
func firstOwnGroup(groups []Group) int {
	if !RestoredElsewhere(groups) {
		return 0
	}
	return sort.Search(len(groups), func(i int) bool { return !groups[i].AwaitsData })
}
