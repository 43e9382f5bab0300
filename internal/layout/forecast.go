package layout

import (
	"bytes"
	"slices"
)

// Forecast is the state of a fleet once all its moves have ended, and the work until then. Status,
// previews and the simulator take their figures for capacity and time from it.
type Forecast struct {
	Groups []Group           // all slots are settled
	Free   map[StoreID]int64 // bytes, by taker
	Steps  []Step            // that have not begun
	// Waiting are the slots of departing stores that no store can take.
	Waiting []Step

	fleet  *Fleet
	before []Group
	rounds [][]Step // each uses the space that the earlier ones free
	heals  bool
	shared sharedSpaces // of the takers
}

// forecastRounds bounds how often a Forecast plans again with the space that earlier moves free.
const forecastRounds = 8

// Forecast plans the moves as the controller does. The fleet must know its Bytes and Pending.
func (f *Fleet) Forecast(groups []Group, rebalance bool) Forecast {
	v := Forecast{Groups: slices.Clone(groups), Free: map[StoreID]int64{}, fleet: f, before: groups, heals: Heals(groups, len(f.Places))}
	v.shared = spacesOf(f.Takers)
	pending := v.shared.totals(f.Pending)
	for _, c := range f.Takers {
		v.Free[c.Store] = c.FreeBytes - pending[c.Store]
	}
	var begun []Step // their space is free only after the first round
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
	// The order breaks ties between equally loaded stores, and the controller has them by ID.
	slices.SortFunc(next.Takers, func(a, b Candidate) int { return bytes.Compare(a.Store[:], b.Store[:]) })
	for range forecastRounds {
		for i, c := range next.Takers {
			next.Takers[i].FreeBytes = v.Free[c.Store]
			next.Takers[i].Refuses = c.Refuses && v.Free[c.Store] <= c.FreeBytes
		}
		p := next.Plan(v.Groups)
		s := p.Schedule(rebalance)
		v.Groups, v.Steps, v.Waiting = p.Groups, append(v.Steps, s.Steps...), s.Waiting
		v.rounds = append(v.rounds, s.Steps)
		freed := map[StoreID]int64{}
		for _, step := range append(begun, s.Steps...) {
			freed[step.From] += f.Bytes[step.Group][step.Slot]
			freed[step.To] -= f.Bytes[step.Group][step.Slot]
		}
		for store, bytes := range v.shared.totals(freed) {
			v.addFree(store, bytes)
		}
		if len(s.Steps)+len(begun) == 0 {
			break
		}
		begun = nil
	}
	return v
}

func settledMoves(g Group) []Move {
	moves := slices.Clone(g.Moves)
	for i := range moves {
		moves[i].Former = StoreID{}
	}
	return moves
}

// addFree changes the free space of a taker. It can never exceed that of the empty drive.
func (v *Forecast) addFree(s StoreID, bytes int64) {
	if free, takes := v.Free[s]; takes {
		capacity := v.fleet.Places[s].CapacityBytes
		v.Free[s] = min(free+bytes, capacity-FixedReserve(capacity))
	}
}

// Bytes returns how much is still to be written.
func (v Forecast) Bytes() (bytes int64) {
	for _, pending := range v.fleet.Pending {
		bytes += pending
	}
	for _, s := range v.Steps {
		bytes += v.fleet.Bytes[s.Group][s.Slot]
	}
	return bytes
}
