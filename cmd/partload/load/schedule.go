package load

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// punctual is how long after its due time an arrival may begin without being counted as
// late or queued.
const punctual = 10 * time.Millisecond

// schedule assigns the arrivals of an open loop to clients. Due times depend only on the rate, so a stall adds to the
// latency of every request that was due during it.
type schedule struct {
	cfg   Config
	meter *report.Meter
	taken atomic.Int64

	mu     sync.Mutex
	counts report.Arrivals
}

// await waits until the client's next session is due. It returns false at the end of the run.
func (s *schedule) await(ctx context.Context, c *client) bool {
	if !s.cfg.Rate.Open() {
		return c.more(ctx)
	}
	for {
		n := s.taken.Add(1) - 1
		after := s.dueAfter(n)
		due := s.meter.Began().Add(after)
		free := time.Now().Before(due)
		if free && c.more(ctx) {
			select {
			case <-time.After(time.Until(due)):
			case <-c.stopped:
			case <-ctx.Done():
			}
		}
		if after >= s.cfg.Duration && !time.Now().Before(due) {
			c.Stop("duration")
		}
		// Still send the arrivals that were due before the run ended. Skipping them would hide a stall at the end.
		if ctx.Err() != nil || !c.more(ctx) && (c.reason() != "duration" || after >= s.cfg.Duration) {
			return false
		}
		if s.admit(due, time.Since(due), free) {
			// What an arrival does must not depend on which client is free.
			c.rng = rand.New(rand.NewPCG(s.cfg.Seed, 1<<62|uint64(s.number(n))))
			c.arrival, c.waited = due, time.Since(due)
			return true
		}
	}
}

// admit counts an arrival and reports whether it should still be sent.
func (s *schedule) admit(due time.Time, waited time.Duration, free bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Due++
	switch {
	case waited > s.cfg.Timeout:
		s.counts.Dropped++
		s.meter.Drop(due)
		return false
	case waited > punctual && free:
		s.counts.Late++
	case waited > punctual:
		s.counts.Queued++
	}
	return true
}

// number returns the position of this host's arrival n among those of all hosts.
func (s *schedule) number(n int64) int64 { return n*int64(s.cfg.Shares) + int64(s.cfg.Share) }

// dueAfter is when this host's arrival n is due, counted from the end of the warm-up. That has the first rate of a ramp.
func (s *schedule) dueAfter(n int64) time.Duration {
	rate := s.cfg.Rate.At(0)
	n = s.number(n) - int64(rate*s.cfg.WarmUp.Seconds())
	if n < 0 {
		return time.Duration(float64(n) / rate * float64(time.Second))
	}
	return s.cfg.Rate.Due(n)
}

// dropRest counts the arrivals that no client had started when the run was canceled.
func (s *schedule) dropRest() {
	for s.cfg.Rate.Open() && s.dueAfter(s.counts.Due) < s.cfg.Duration {
		s.admit(s.meter.Began().Add(s.dueAfter(s.counts.Due)), math.MaxInt64, false)
	}
}
