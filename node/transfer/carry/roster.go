package carry

import (
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// These say how long a node gets no tasks for a target.
const (
	declinedPause = time.Second
	firstPause    = 5 * time.Second // after a failure; it doubles with each further one
	maxPause      = 2 * time.Minute
)

// route is the way from one node to one target.
type route struct {
	node   layout.NodeID
	target string
}

// routeState is what the leader knows about a route.
type routeState struct {
	running int
	pause   time.Duration // after the last failure; 0 once a task has succeeded
	resume  time.Time
}

// open reports whether the route may get a task. After a failure, it gets one at a time.
func (s routeState) open(now time.Time) bool {
	return !now.Before(s.resume) && (s.pause == 0 || s.running == 0)
}

// load is the work of one node for all targets.
type load struct {
	bytes int64
	turn  uint64 // when it last got a task
}

func (l load) less(other load) bool {
	return l.bytes < other.bytes || l.bytes == other.bytes && l.turn < other.turn
}

// roster chooses the node for each task. The zero Node stands for this one.
type roster struct {
	mu     sync.Mutex
	turns  uint64
	loads  map[layout.NodeID]load
	routes map[route]routeState
}

// choose returns the node with the fewest bytes in transfer, and counts size against it until release is called.
func (r *roster) choose(others []Node, target string, size int64) (best Node, release func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.loads == nil {
		r.loads = map[layout.NodeID]load{}
		r.routes = map[route]routeState{}
	}
	now := time.Now()
	for _, n := range others {
		if r.routes[route{n.ID, target}].open(now) && !r.loads[best.ID].less(r.loads[n.ID]) {
			best = n
		}
	}
	r.turns++
	r.loads[best.ID] = load{r.loads[best.ID].bytes, r.turns}
	chosen := route{best.ID, target}
	r.add(chosen, 1, size)
	return best, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.add(chosen, -1, -size)
	}
}

func (r *roster) add(at route, tasks int, bytes int64) {
	l, s := r.loads[at.node], r.routes[at]
	l.bytes += bytes
	s.running += tasks
	r.loads[at.node], r.routes[at] = l, s
}

// note takes the outcome of a task, and reports whether a pause for a failure has begun.
func (r *roster) note(at route, failure error) (began bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, now := r.routes[at], time.Now()
	switch {
	case failure == nil:
		s = routeState{running: s.running}
	case now.Before(s.resume): // tasks that fail together count once
	case errors.Is(failure, errDeclined):
		s.resume = now.Add(declinedPause)
	default:
		s.pause = tick.Backoff{First: firstPause, Max: maxPause}.Next(s.pause)
		s.resume = now.Add(s.pause)
		began = true
	}
	r.routes[at] = s
	return began
}
