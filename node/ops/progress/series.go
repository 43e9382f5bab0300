package progress

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// seriesGap is the longest pause within a series of moves, in milliseconds. It covers the time for which the leader
// waits for reports between two batches, and an election.
const seriesGap layout.RegistryTime = 15_000

// seriesBegan returns when the current series of moves began, or now if none is running. A series reaches back
// until nothing moved for seriesGap, or until a drive was drained or marked out while nothing moved.
func seriesBegan(t metadata.Topology, now layout.RegistryTime) layout.RegistryTime {
	began := now
	var settled []layout.Move
	for _, g := range t.Groups {
		for slot, m := range g.Moves {
			if g.Unsettled(uint8(slot)) {
				began = min(began, m.At)
			} else if m.Settled > 0 {
				settled = append(settled, m)
			}
		}
	}
	slices.SortFunc(settled, func(a, b layout.Move) int { return cmp.Compare(b.Settled, a.Settled) })
	for _, m := range settled {
		decidedSince := func(d metadata.DriveState) bool { return m.Settled <= d.Since && d.Since <= began }
		if m.Settled+seriesGap < began || m.Settled <= began && slices.ContainsFunc(t.DriveStates, decidedSince) {
			break
		}
		began = min(began, m.At)
	}
	return began
}
