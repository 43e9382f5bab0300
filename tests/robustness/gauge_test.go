package robustness

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// operation is one request that a client made.
type operation struct {
	ended time.Time
	took  time.Duration
	err   error
}

// gauge collects the operations of all clients.
type gauge struct {
	mu   sync.Mutex
	done []operation
}

func (g *gauge) add(began time.Time, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	g.done = append(g.done, operation{now, now.Sub(began), err})
}

func (g *gauge) successes() (n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, op := range g.done {
		if op.err == nil {
			n++
		}
	}
	return n
}

// span is how it went for some time.
type span struct {
	done, failed  int
	gap, p50, p99 time.Duration
}

func (s span) String() string {
	return fmt.Sprintf("%d done, %d failed, longest gap %s, p50 %s, p99 %s", s.done, s.failed, s.gap.Round(time.Millisecond), s.p50, s.p99)
}

// since says how it went from a moment to another.
func (g *gauge) since(from, to time.Time) span {
	g.mu.Lock()
	defer g.mu.Unlock()
	last, gap, failed := from, time.Duration(0), 0
	var took []time.Duration
	for _, op := range g.done {
		if op.ended.Before(from) || op.ended.After(to) {
			continue
		}
		if op.err != nil {
			failed++
			continue
		}
		gap, last = max(gap, op.ended.Sub(last)), op.ended
		took = append(took, op.took)
	}
	if len(took) == 0 {
		return span{failed: failed}
	}
	slices.Sort(took)
	at := func(q float64) time.Duration { return took[int(q*float64(len(took)-1))].Round(100 * time.Microsecond) }
	return span{len(took), failed, gap, at(0.5), at(0.99)}
}
