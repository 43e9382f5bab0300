package layout

// sharedSpaces has the Space of each store that names one.
type sharedSpaces map[StoreID]string

func spacesOf(stores []Candidate) sharedSpaces {
	spaces := sharedSpaces{}
	for _, c := range stores {
		if c.Space != "" {
			spaces[c.Store] = c.Space
		}
	}
	return spaces
}

// totals returns bytes by store, where each store also has the bytes of those that share its space.
func (spaces sharedSpaces) totals(bytes map[StoreID]int64) map[StoreID]int64 {
	if len(spaces) == 0 {
		return bytes
	}
	totals, bySpace := map[StoreID]int64{}, map[string]int64{}
	for s, n := range bytes {
		totals[s] = n
		bySpace[spaces[s]] += n
	}
	for s, space := range spaces {
		totals[s] = bySpace[space]
	}
	return totals
}

// BySpace returns bytes by store, where each taker also has the bytes of those that share its space.
func (f *Fleet) BySpace(bytes map[StoreID]int64) map[StoreID]int64 {
	return spacesOf(f.Takers).totals(bytes)
}

// firstOfSpace returns, for each store, the index of the first one that has the same space.
func firstOfSpace(stores []Candidate) []int32 {
	indexes, first := make([]int32, len(stores)), map[string]int32{}
	for i, c := range stores {
		at, found := first[c.Space]
		if !found || c.Space == "" {
			at = int32(i)
			first[c.Space] = at
		}
		indexes[i] = at
	}
	return indexes
}

// FreeBytes is the free space of the takers. Space that they share counts once.
func (f *Fleet) FreeBytes() (bytes int64) {
	for i, first := range firstOfSpace(f.Takers) {
		if int(first) == i {
			bytes += max(f.Takers[i].FreeBytes, 0)
		}
	}
	return bytes
}

// UsableAfter estimates how much fits in the groups once the takers have freed so many bytes, if each
// keeps the clients' share.
func (f *Fleet) UsableAfter(groups []Group, freed map[StoreID]int64) Usable {
	spaces, space := spacesOf(f.Takers), map[StoreID]int64{}
	freed = spaces.totals(freed)
	for _, c := range f.Takers {
		space[c.Store] = c.FreeBytes - ClientShare(c.CapacityBytes) + freed[c.Store]
	}
	return fillGroups(groups, space, spaces, unlimited).Usable
}
