package plan

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Fleet describes the drives for a forecast. A drive that is in but offline keeps its slots, and has no
// free space until it is back.
func Fleet(t metadata.Topology, nodes []admin.Node, tallies []layout.Tally) *layout.Fleet {
	f := admin.FleetOf(nodes, t.Scheme())
	chunks := map[layout.DriveID]int{}
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.State == admin.StoreUp && s.FreeBytes >= 0 {
				chunks[s.ID] = s.Chunks
			}
		}
	}
	f.Departures, f.Bytes, f.Pending = t.Departures(), layout.Footprints(t.Groups, tallies), Pending(t.Groups, tallies, chunks)
	return f
}

// Pending estimates how many bytes each drive still lacks of its unsettled slots, from the number of
// chunks that it has. A drive also has those of the slots that are leaving it.
func Pending(groups []layout.Group, tallies []layout.Tally, chunks map[layout.DriveID]int) map[layout.DriveID]int64 {
	pending := map[layout.DriveID]int64{}
	if !slices.ContainsFunc(groups, layout.Group.AnyUnsettled) {
		return pending
	}
	expected, arriving := map[layout.DriveID]int64{}, map[layout.DriveID]layout.Tally{}
	EachTally(tallies, groups, func(g layout.Group, t layout.Tally) {
		for _, slot := range t.Layout.Slots {
			holder := g.Slots[slot]
			if expected[holder] += t.Parts; !g.Unsettled(slot) {
				continue
			}
			sum := arriving[holder]
			arriving[holder] = layout.Tally{Parts: sum.Parts + t.Parts, ChunkBytes: sum.ChunkBytes + t.ChunkBytes}
			if origin := g.Origin(slot); origin != holder {
				expected[origin] += t.Parts
			}
		}
	})
	for id, has := range chunks {
		if all := arriving[id]; all.Parts > 0 {
			lacks := min(max(expected[id]-int64(has), 0), all.Parts)
			pending[id] = int64(float64(all.Footprint()) * float64(lacks) / float64(all.Parts))
		}
	}
	return pending
}
