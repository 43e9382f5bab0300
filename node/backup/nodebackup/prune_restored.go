package nodebackup

import "slices"

// neededByRestore returns the backups that a restored cluster must not push out: all that it has not made itself. It
// may need their data until it has a backup of all its parts. During the restore hold, the operator may also still
// choose another of them. current describes the cluster, and counts as its backup only if it is among the backups.
func neededByRestore(current *Manifest, backups []*Manifest) map[int]bool {
	own := func(m *Manifest) bool { return m.identity.Cluster == current.identity.Cluster }
	hasAllParts := func(m *Manifest) bool { return own(m) && m.LostParts == 0 }
	needed := map[int]bool{}
	if current.identity.RestoreHold || !slices.ContainsFunc(backups, hasAllParts) {
		for _, m := range backups {
			needed[m.Number] = !own(m)
		}
	}
	return needed
}

// exceptNeededByRestore removes those backups from numbers.
func (b *creation) exceptNeededByRestore(numbers []int, all inventory) []int {
	needed := neededByRestore(b.manifest, all.usable)
	return slices.DeleteFunc(numbers, func(n int) bool { return needed[n] })
}

// restoreUnfinished reports whether the cluster has a restore hold, or parts that are only in a backup.
func (b *creation) restoreUnfinished() bool {
	return b.manifest.identity.RestoreHold || b.source.AwaitsData
}

// succeeds reports whether m is of a cluster that was restored from the cluster of other.
func (m *Manifest) succeeds(other *Manifest) bool {
	return m.identity.Cluster != other.identity.Cluster && slices.Contains(m.lineage(), other.identity.Cluster)
}
