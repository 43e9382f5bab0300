package layout

// Several drives can share the same free space, for example if they are directories on one file system. Such
// drives have the same value in Candidate.Space. The functions in this file make sure that their free space is
// counted only once. A "taker" is a drive in Fleet.Takers, which may be given slots.

// sharedSpaces maps each drive to its Candidate.Space. It omits drives whose Space is empty.
type sharedSpaces map[DriveID]string

func spacesOf(drives []Candidate) sharedSpaces {
	spaces := sharedSpaces{}
	for _, c := range drives {
		if c.Space != "" {
			spaces[c.Drive] = c.Space
		}
	}
	return spaces
}

// totals converts the number of bytes that each drive writes or frees into the amount by which its free space
// changes. For a drive that shares its space, that is the sum over all drives that share it. For any other drive,
// it is the drive's own number.
func (spaces sharedSpaces) totals(bytes map[DriveID]int64) map[DriveID]int64 {
	if len(spaces) == 0 {
		return bytes
	}
	totals, bySpace := map[DriveID]int64{}, map[string]int64{}
	for s, n := range bytes {
		totals[s] = n
		bySpace[spaces[s]] += n
	}
	for s, space := range spaces {
		totals[s] = bySpace[space]
	}
	return totals
}

// BySpace converts the number of bytes that each drive writes or frees into the amount by which its free space
// changes. For a taker that shares its space, that is the sum over all takers that share it. For any other drive,
// it is the drive's own number.
func (f *Fleet) BySpace(bytes map[DriveID]int64) map[DriveID]int64 {
	return spacesOf(f.Takers).totals(bytes)
}

// firstOfSpace returns, for each drive, the index of the first drive with the same Space. A drive that does not
// share its space gets its own index.
func firstOfSpace(drives []Candidate) []int32 {
	indexes, first := make([]int32, len(drives)), map[string]int32{}
	for i, c := range drives {
		at, found := first[c.Space]
		if !found || c.Space == "" {
			at = int32(i)
			first[c.Space] = at
		}
		indexes[i] = at
	}
	return indexes
}

// FreeBytes returns the total free space of f.Takers. Shared space counts once.
func (f *Fleet) FreeBytes() (bytes int64) {
	for i, first := range firstOfSpace(f.Takers) {
		if int(first) == i {
			bytes += max(f.Takers[i].FreeBytes, 0)
		}
	}
	return bytes
}

// UsableAfter estimates how much data would fit in the groups if each drive s gained freed[s] bytes of free space.
// It treats the 5% of each drive that slot moves leave free (ClientShare) as unavailable.
func (f *Fleet) UsableAfter(groups []Group, freed map[DriveID]int64) Usable {
	spaces, space := spacesOf(f.Takers), map[DriveID]int64{}
	freed = spaces.totals(freed)
	for _, c := range f.Takers {
		space[c.Drive] = c.FreeBytes - ClientShare(c.CapacityBytes) + freed[c.Drive]
	}
	return fillGroups(groups, space, spaces, unlimited).Usable
}
