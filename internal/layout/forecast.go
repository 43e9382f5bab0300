package layout

import (
	"bytes"
	"slices"
)

// Forecast predicts the state of a cluster's drives (a Fleet) after all necessary slot moves have finished, and
// lists the moves that lead there. The cluster status, the previews of partctl and cmd/partctl/internal/fleetsim take their
// estimates of capacity and time from a Forecast.
//
// The moves are planned in rounds. A move frees space on the drive that the slot leaves, and only later rounds may
// use that space.
type Forecast struct {
	Groups []Group           // the groups after all moves have finished
	Free   map[DriveID]int64 // free bytes after the moves, for each drive that may be given slots (Fleet.Takers)
	Steps  []Step            // the moves that have not started yet
	// Waiting lists the slots that must leave a drive that is out, dead or draining, but that no other drive can
	// take.
	Waiting []Step

	fleet     *Fleet
	before    []Group
	rounds    [][]Step // the elements of Steps, grouped by the round in which they were planned
	heals     bool
	rebalance bool
	shared    sharedSpaces // which of Fleet.Takers share a file system
}

// forecastRounds is the maximum number of planning rounds in a Forecast.
const forecastRounds = 8

// Forecast plans the moves as the controller (package node/cluster/control) would. If rebalance is true, it includes moves
// that only even out the load of the drives. f.Bytes and f.Pending must be set.
func (f *Fleet) Forecast(groups []Group, rebalance bool) Forecast {
	f = f.withSortedTakers()
	v := Forecast{Groups: slices.Clone(groups), Free: map[DriveID]int64{}, fleet: f, before: groups, heals: Heals(groups, len(f.Places))}
	v.rebalance = rebalance
	v.shared = spacesOf(f.Takers)
	pending := v.shared.totals(f.Pending)
	for _, c := range f.Takers {
		v.Free[c.Drive] = c.FreeBytes - pending[c.Drive]
	}
	var begun []Step // moves in progress; the second and later rounds may use the space that they free
	for i, g := range groups {
		for slot := range uint8(len(g.Moves)) {
			if origin := g.Origin(slot); origin != g.Slots[slot] {
				begun = append(begun, Step{Group: g.ID, Slot: slot, From: origin})
			}
		}
		v.Groups[i].Moves, v.Groups[i].Past = settledMoves(g), nil
	}
	next := *f
	next.Takers, next.Pending = slices.Clone(f.Takers), nil
	for range forecastRounds {
		for i, c := range next.Takers {
			next.Takers[i].FreeBytes = v.Free[c.Drive]
			next.Takers[i].Refuses = c.Refuses && v.Free[c.Drive] <= c.FreeBytes
		}
		p := next.Plan(v.Groups)
		s := p.Schedule(rebalance)
		v.Groups, v.Steps, v.Waiting = p.Groups, append(v.Steps, s.Steps...), s.Waiting
		v.rounds = append(v.rounds, s.Steps)
		freed := map[DriveID]int64{}
		for _, step := range append(begun, s.Steps...) {
			freed[step.From] += f.Bytes[step.Group][step.Slot]
			freed[step.To] -= f.Bytes[step.Group][step.Slot]
		}
		for drive, bytes := range v.shared.totals(freed) {
			v.addFree(drive, bytes)
		}
		if len(s.Steps)+len(begun) == 0 {
			break
		}
		begun = nil
	}
	return v
}

// withSortedTakers returns a copy of f whose Takers are sorted by ID, as the controller's are. Planning chooses
// between equally loaded drives by their position, so a forecast needs that order to predict the same moves.
func (f *Fleet) withSortedTakers() *Fleet {
	sorted := *f
	sorted.Takers = slices.SortedFunc(slices.Values(f.Takers), func(a, b Candidate) int { return bytes.Compare(a.Drive[:], b.Drive[:]) })
	return &sorted
}

func settledMoves(g Group) []Move {
	moves := slices.Clone(g.Moves)
	for i := range moves {
		moves[i].Former = DriveID{}
	}
	return moves
}

// addFree adds bytes to the free space of drive s. The result is capped at the free space that the drive has when
// empty. addFree ignores drives that are not in Fleet.Takers.
func (v *Forecast) addFree(s DriveID, bytes int64) {
	if free, takes := v.Free[s]; takes {
		capacity := v.fleet.Places[s].CapacityBytes
		v.Free[s] = min(free+bytes, capacity-FixedReserve(capacity))
	}
}
