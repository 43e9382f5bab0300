package layout

import (
	"cmp"
	"slices"
)

// Speed is how fast each node heals, in bytes per second that it reads and writes.
type Speed struct {
	Rebuild, Copy float64 // copying also yields to clients
	// Measured is how many bytes per second a node has recently written, if that is known.
	Measured map[NodeID]float64
}

// driveSpeed is how many bytes per second a drive is assumed to write until its node has been measured.
const driveSpeed = 150e6

// LeastMoves is the argument of MaxMoves that nodes use.
const LeastMoves = 16

// MaxMoves is how many slots may be moving at a time between drives that serve: least, or one for every
// four drives.
func MaxMoves(least, drives int) int { return max(least, drives/4) }

// Seconds returns how long the work takes. The receiver of a chunk pays for its transfer, so the
// busiest node decides, including the time for which its moves wait for others of their groups.
func (v Forecast) Seconds(speed Speed) float64 {
	w := &workload{Forecast: v, speed: speed, busy: map[NodeID]float64{}, factors: map[NodeID]float64{}, written: map[StoreID]float64{}}
	w.addPending()
	ready, rebuilt := w.addRebuilds()
	longest := 0.0
	for i, steps := range v.rounds {
		longest = w.addRound(steps, i == 0, ready, rebuilt, longest)
	}
	for s, bytes := range w.written {
		if w.factors[v.fleet.Places[s].Node] == 0 {
			longest = max(longest, bytes/driveSpeed)
		}
	}
	return longest
}

// addRound adds steps that may begin after so many seconds, and returns when all work so far has ended.
// The lost slots of the first round have been added already.
func (w *workload) addRound(steps []Step, first bool, ready map[GroupID]float64, rebuilt, after float64) (end float64) {
	type job struct {
		node           NodeID
		start, seconds float64
	}
	var jobs []job
	sum := 0.0
	for _, s := range steps {
		if first && s.Cause == CauseLost {
			continue
		}
		j := job{w.fleet.Places[s.To].Node, max(ready[s.Group], after), w.addStep(s)}
		if s.Cause >= CauseSpread {
			j.start = max(j.start, rebuilt)
		}
		jobs, ready[s.Group], sum = append(jobs, j), j.start+j.seconds, sum+j.seconds
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.start, b.start) })
	for _, j := range jobs {
		w.busy[j.node] = max(w.busy[j.node], j.start) + j.seconds
	}
	end = after + sum/float64(MaxMoves(LeastMoves, len(w.fleet.Takers)))
	for _, busy := range w.busy {
		end = max(end, busy)
	}
	return end
}

// workload adds up the work of the nodes and drives.
type workload struct {
	Forecast
	speed   Speed
	busy    map[NodeID]float64  // seconds
	factors map[NodeID]float64  // how many times as long as expected a measured node takes
	written map[StoreID]float64 // bytes
}

// add returns how long a drive's node needs for so many bytes, of which a share is rebuilt.
func (w *workload) add(to StoreID, bytes, rebuilt float64, scheme Scheme) (seconds float64) {
	w.written[to] += bytes
	seconds = bytes * (rebuilt*float64(scheme.Data+1)/w.speed.Rebuild + (1-rebuilt)*2/w.speed.Copy)
	return seconds * cmp.Or(w.factors[w.fleet.Places[to].Node], 1)
}

func (w *workload) addStep(s Step) (seconds float64) {
	rebuilt := 0.0
	if w.fleet.Offline[s.From] {
		rebuilt = 1
	}
	return w.add(s.To, float64(w.fleet.Bytes[s.Group][s.Slot]), rebuilt, w.before[s.Group].Scheme)
}

// addPending adds the work that has begun, and compares the nodes with their measured speed.
func (w *workload) addPending() {
	var scheme Scheme // of new parts
	arriving, rebuilt := map[StoreID]float64{}, map[StoreID]float64{}
	for _, g := range w.before {
		if !g.Old {
			scheme = g.Scheme
		}
		for slot := range uint8(len(g.Moves)) {
			if bytes := float64(w.fleet.Bytes[g.ID][slot]); g.Unsettled(slot) {
				if arriving[g.Slots[slot]] += bytes; w.fleet.Offline[g.Origin(slot)] {
					rebuilt[g.Slots[slot]] += bytes
				}
			}
		}
	}
	pending := map[NodeID]float64{}
	for s, bytes := range w.fleet.Pending {
		share, node := 1.0, w.fleet.Places[s].Node
		if arriving[s] > 0 {
			share = rebuilt[s] / arriving[s]
		}
		w.busy[node] += w.add(s, float64(bytes), share, scheme)
		pending[node] += float64(bytes)
	}
	for node, rate := range w.speed.Measured {
		if rate > 0 && pending[node] > 0 {
			w.factors[node] = max(pending[node]/rate/w.busy[node], 1) // no later work is faster than the bandwidth
			w.busy[node] = pending[node] / rate
		}
	}
}

// addRebuilds adds the steps for lost slots, which all begin at once. It returns when each group has no
// unsettled slot any more, and when the slots of drives that may return are rebuilt.
func (w *workload) addRebuilds() (ready map[GroupID]float64, rebuilt float64) {
	var begun []Step
	for _, s := range w.rounds[0] {
		if s.Cause == CauseLost {
			w.busy[w.fleet.Places[s.To].Node] += w.addStep(s)
			begun = append(begun, s)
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
		end := w.busy[w.fleet.Places[s.To].Node]
		if ready[s.Group] = max(ready[s.Group], end); w.fleet.Departures[s.From].MayReturn {
			rebuilt = max(rebuilt, end)
		}
	}
	return ready, rebuilt
}
