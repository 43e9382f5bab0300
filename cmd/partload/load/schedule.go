package load

import (
	"context"
	"math"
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
	began time.Time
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
		after := s.dueAfter(s.taken.Add(1) - 1)
		due := s.began.Add(after)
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
		if s.admit(time.Since(due), free) {
			c.due = due
			return true
		}
	}
}

// admit counts an arrival and reports whether it should still be sent.
func (s *schedule) admit(waited time.Duration, free bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Due++
	switch {
	case waited > s.cfg.Timeout:
		s.counts.Dropped++
		return false
	case waited > punctual && free:
		s.counts.Late++
	case waited > punctual:
		s.counts.Queued++
	}
	return true
}

// dueAfter is when this host's arrival n is due.
func (s *schedule) dueAfter(n int64) time.Duration {
	return s.cfg.Rate.Due(n*int64(s.cfg.Shares) + int64(s.cfg.Share))
}

// dropRest counts the arrivals that no client had started when the run was canceled.
func (s *schedule) dropRest() {
	for s.cfg.Rate.Open() && s.dueAfter(s.counts.Due) < s.cfg.Duration {
		s.admit(math.MaxInt64, false)
	}
}
