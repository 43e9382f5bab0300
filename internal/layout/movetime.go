package layout

import (
	"cmp"
	"slices"
)

// This file estimates how long the slot moves of a Forecast take. A Forecast plans the moves, called steps, in
// rounds; each round uses the space that earlier rounds free. Each step keeps some resources busy: drives, network
// links, and each node's limit on healing bandwidth. A cost holds the busy seconds of each resource, and the
// busiest resource determines the result.
//
// A slot is one drive's position in a placement group. It is "unsettled" from the time it is assigned to a new
// drive until that drive has all its chunks. A slot is "lost" if its drive is marked out or dead, so that its
// chunks must be rebuilt.

// LeastMoves is the number of slots that may move at the same time even in the smallest cluster. Callers usually
// pass it to MaxMoves as the lower bound.
const LeastMoves = 16

// MaxMoves returns how many slots may be moving at the same time: one for every four drives, but no fewer than
// `least`. The limit does not apply to lost slots.
func MaxMoves(least, drives int) int { return max(least, drives/4) }

// Seconds estimates how long all moves and rebuilds of the forecast take. The result is the time at which the
// busiest drive, link or bandwidth limit finishes. It includes the time that a move waits for earlier moves in the
// same group.
func (v Forecast) Seconds(speed Speed) float64 {
	w := &workload{Forecast: v, speed: speed, busy: cost{}, factors: map[NodeID]float64{}}
	w.addPending()
	ready, rebuilt := w.addRebuilds()
	longest := 0.0
	for i, steps := range v.rounds {
		longest = w.addRound(steps, i == 0, ready, rebuilt, longest)
	}
	return longest
}

// workload accumulates the time for which each drive, link and bandwidth limit is busy.
type workload struct {
	Forecast
	speed   Speed
	busy    cost
	begun   map[DriveID]cost   // remaining cost of the transfers in progress, by receiving drive
	factors map[NodeID]float64 // by node: actual transfer time divided by modelled time; only for nodes with a measured speed
}

// addRound adds the steps of one round to the workload, and returns the time at which all work added so far ends.
// All times are seconds from now. A step starts at the latest of these times:
//
//   - `after`, the end of the previous round;
//   - `ready[group]`, the end of the previous move in the step's group (addRound updates this map);
//   - `rebuilt` (see addRebuilds), if the step's only purpose is to spread a group over more failure domains or to
//     balance the drives.
//
// In the first round, addRound skips the steps for lost slots, because addRebuilds has already added them.
func (w *workload) addRound(steps []Step, first bool, ready map[GroupID]float64, rebuilt, after float64) (end float64) {
	type job struct {
		start float64
		cost  cost
	}
	var jobs []job
	sum := 0.0
	for _, s := range steps {
		if first && s.Cause == CauseLost {
			continue
		}
		j := job{max(ready[s.Group], after), w.stepCost(s)}
		if s.Cause >= CauseSpread {
			j.start = max(j.start, rebuilt)
		}
		seconds := j.cost.longest()
		jobs, ready[s.Group], sum = append(jobs, j), j.start+seconds, sum+seconds
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.start, b.start) })
	for _, j := range jobs {
		for r, seconds := range j.cost {
			w.busy[r] = max(w.busy[r], j.start) + seconds
		}
	}
	return max(after+sum/float64(MaxMoves(LeastMoves, len(w.fleet.Takers))), w.busy.longest())
}

func (w *workload) stepCost(s Step) cost {
	c := cost{}
	w.addTransfer(c, w.before[s.Group], s.Slot, s.From, s.To, float64(w.fleet.Bytes[s.Group][s.Slot]))
	factor := cmp.Or(w.factors[w.fleet.Places[s.To].Node], 1)
	for r := range c {
		// a node that is faster than modelled is still bound by its bandwidth limit, so never shorten that time
		if factor > 1 || r.kind != bandwidthLimit {
			c[r] *= factor
		}
	}
	return c
}

// addPending adds the transfers that are in progress to the workload. It also computes w.factors by comparing the
// modelled speed of each node with its measured speed.
func (w *workload) addPending() {
	w.findPending()
	perByte := cost{} // the total cost if each receiving drive writes one byte
	for s, c := range w.begun {
		perByte.add(c, 1/float64(w.fleet.Pending[s]))
	}
	for s, c := range w.begun {
		node := w.fleet.Places[s].Node
		if measured := w.speed.Measured[node]; measured > 0 {
			w.factors[node] += 1 / perByte.longestOf(c) / measured
		}
	}
	for s, c := range w.begun {
		w.busy.add(c, cmp.Or(w.factors[w.fleet.Places[s].Node], 1))
	}
}

// findPending computes w.begun. It knows only how many bytes each drive still lacks in total (Fleet.Pending), so
// it divides those bytes among the drive's unsettled slots, in proportion to their sizes. A drive can also lack
// bytes without having an unsettled slot, for example after damage. Those bytes must be rebuilt, and findPending
// divides them among all slots of the drive.
func (w *workload) findPending() {
	arriving, held := map[DriveID][]Step{}, map[DriveID][]Step{}
	for _, g := range w.before {
		for i, to := range g.Slots {
			if slot := uint8(i); w.fleet.Pending[to] > 0 && g.Unsettled(slot) {
				arriving[to] = append(arriving[to], Step{Group: g.ID, Slot: slot, From: g.Origin(slot)})
			} else if w.fleet.Pending[to] > 0 {
				held[to] = append(held[to], Step{Group: g.ID, Slot: slot})
			}
		}
	}
	w.begun = map[DriveID]cost{}
	progress := w.rebuildProgress()
	for to, pending := range w.fleet.Pending {
		steps, total := arriving[to], 0.0
		if len(steps) == 0 {
			steps = held[to]
		}
		size := func(s Step) float64 { return float64(w.fleet.Bytes[s.Group][s.Slot] + 1) }
		for _, s := range steps {
			total += size(s)
		}
		if len(steps) > 0 {
			w.begun[to] = cost{}
		}
		for _, s := range steps {
			g, bytes := w.before[s.Group], float64(pending)*size(s)/total
			if helper, ok := w.rebuiltBy(g, s.Slot); ok {
				w.addTransfer(w.begun[to], g, s.Slot, helper, to, bytes*progress[helper])
				bytes *= 1 - progress[helper]
			}
			w.addTransfer(w.begun[to], g, s.Slot, s.From, to, bytes)
		}
	}
}

// rebuiltBy handles a lost slot that has moved twice: first to a temporary drive, which began to rebuild it, and
// then to its current drive, typically a replacement for the lost one. The current drive can copy whatever the
// temporary drive has rebuilt. rebuiltBy returns the temporary drive. It returns false if the slot has no such
// drive, or that drive is offline.
func (w *workload) rebuiltBy(g Group, slot uint8) (DriveID, bool) {
	former := g.Move(slot).Former
	return former, g.Unsettled(slot) && w.fleet.Offline[g.Origin(slot)] && !w.fleet.Offline[former]
}

// rebuildProgress estimates, for each temporary drive (see rebuiltBy), how much it had rebuilt of the slots that
// have since moved from it to other drives. The result is a fraction of the total size of those slots. The rebuilt
// bytes are estimated as the drive's used space minus the data of the slots that it still holds.
func (w *workload) rebuildProgress() map[DriveID]float64 {
	own, handedOver, progress := map[DriveID]int64{}, map[DriveID]int64{}, map[DriveID]float64{}
	for _, g := range w.before {
		for slot, s := range g.Slots {
			own[s] += w.fleet.Bytes[g.ID][slot]
			if helper, ok := w.rebuiltBy(g, uint8(slot)); ok {
				handedOver[helper] += w.fleet.Bytes[g.ID][slot]
			}
		}
	}
	for _, c := range w.fleet.Takers {
		if bytes := handedOver[c.Drive]; bytes > 0 {
			extra := c.CapacityBytes - FixedReserve(c.CapacityBytes) - c.FreeBytes - own[c.Drive] + w.fleet.Pending[c.Drive]
			progress[c.Drive] = min(max(float64(extra)/float64(bytes), 0), 1)
		}
	}
	return progress
}

// addRebuilds adds the first round's steps for lost slots to the workload. These steps all start immediately. It
// returns:
//
//   - `ready`, the time for each group at which these steps and the group's moves in progress have finished;
//   - `rebuilt`, the time at which the slots of all drives that are marked out, but not dead, have been rebuilt.
//     Moves that only spread a group or balance the drives wait until then, because they may be unnecessary if
//     such a drive returns.
func (w *workload) addRebuilds() (ready map[GroupID]float64, rebuilt float64) {
	var begun []Step
	for _, s := range w.rounds[0] {
		if s.Cause == CauseLost {
			c := w.stepCost(s)
			w.busy.add(c, 1)
			c.add(w.begun[s.To], 1)
			w.begun[s.To], begun = c, append(begun, s)
		}
	}
	for _, g := range w.before {
		for slot := range uint8(len(g.Moves)) {
			if g.Unsettled(slot) {
				begun = append(begun, Step{Group: g.ID, From: g.Origin(slot), To: g.Slots[slot]})
			}
		}
	}
	ready = map[GroupID]float64{}
	for _, s := range begun {
		end := w.busy.longestOf(w.begun[s.To])
		if ready[s.Group] = max(ready[s.Group], end); w.fleet.Departures[s.From].MayReturn {
			rebuilt = max(rebuilt, end)
		}
	}
	return ready, rebuilt
}
