package layout

import (
	"maps"
	"slices"
)

// Steering sends more new parts to the placement groups whose drives hold less data. It has a weight for each group,
// indexed by ID. The weights average 1 and stay below maxWeight. A nil Steering treats all groups alike. See "Even
// filling" in DESIGN.md.
type Steering []float64

const maxWeight = 2

// Weight returns a group's share of the new parts, relative to an even share.
func (s Steering) Weight(g GroupID) float64 {
	if int64(g) >= int64(len(s)) {
		return 1
	}
	return s[g]
}

// accepts decides pseudo-randomly, in proportion to a group's weight, whether a part goes to that group.
func (s Steering) accepts(g GroupID, seed uint64) bool {
	return s == nil || maxWeight*uniform(mix(seed, uint64(g))) < s.Weight(g)
}

// Steer returns the Steering for groups whose slots have the given sizes. It is nil if the drives are evenly filled.
func Steer(groups []Group, bytes SlotBytes, drives []Candidate) Steering {
	stored := map[DriveID]int64{}
	for _, g := range groups {
		for slot, s := range g.Slots {
			if !g.Old {
				stored[s] += bytes[g.ID][slot]
			}
		}
	}
	fills := map[DriveID]float64{}
	for _, d := range drives {
		if bytes, holds := stored[d.Drive]; holds && d.CapacityBytes > 0 {
			fills[d.Drive] = float64(bytes) / chunkSpace(d)
		}
	}
	if isEven(slices.Collect(maps.Values(fills))) {
		return nil
	}
	scores := map[GroupID]float64{}
	for _, g := range groups {
		for _, s := range g.Slots {
			fill, stays := fills[s]
			if !stays {
				fill = 1 // what is written to a departing drive has to move again
			}
			if !g.Old {
				scores[g.ID] += fill
			}
		}
	}
	return betterOfTwo(len(groups), scores)
}

// betterOfTwo returns the weights that result if each part draws two groups, and takes the second only if its score
// is lower by more than fillTolerance.
func betterOfTwo(groups int, scores map[GroupID]float64) Steering {
	sorted := slices.Sorted(maps.Values(scores))
	weights := slices.Repeat(Steering{1}, groups)
	for g, score := range scores {
		better, _ := slices.BinarySearch(sorted, score-fillTolerance)
		notWorse, _ := slices.BinarySearch(sorted, score+fillTolerance)
		worse := len(sorted) - notWorse
		weights[g] += float64(worse-better) / float64(len(sorted))
	}
	return weights
}
