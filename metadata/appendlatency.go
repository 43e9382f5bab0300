package metadata

import (
	"slices"
	"sync"
	"time"
)

// appendLatency measures how long appends to this node's Raft log take, including the sync. Every voter appends
// every entry, so the voters' latencies are comparable, and can be used to choose a leader with a fast drive.
type appendLatency struct {
	mu      sync.Mutex
	took    [latencySamples]time.Duration // a ring buffer with the durations of the latest successful appends
	appends int                           // the total number of successful appends
	began   time.Time                     // when the current append began; zero if none is in progress
	ended   time.Time                     // when the last successful append ended
	run     appendRun                     // the latest successful appends that all took at least verySlowAppend
}

// StalledAfter is how long log appends must take before their server does not count as a working voter.
const StalledAfter = 3 * time.Second

// verySlowAppend is the duration from which an append counts towards an appendRun.
const verySlowAppend = 200 * time.Millisecond

// appendRun is a series of consecutive very slow appends.
type appendRun struct {
	appends int
	took    time.Duration // in total
}

// then returns the run after one more append, which either extends or ends it.
func (r appendRun) then(took time.Duration) appendRun {
	if took < verySlowAppend {
		return appendRun{}
	}
	return appendRun{r.appends + 1, r.took + took}
}

func (r appendRun) mean() time.Duration { return r.took / time.Duration(max(r.appends, 1)) }

const (
	latencySamples = 16
	// appendLatency.now ignores this many of the slowest samples, so that occasional slow syncs do not count
	latencyOutliers = 3
)

// measure calls append, and records the duration if append succeeds.
func (p *appendLatency) measure(append func() error) error {
	began := time.Now()
	p.mu.Lock()
	p.began = began
	p.mu.Unlock()
	err := append()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Time{}
	if err == nil {
		p.took[p.appends%latencySamples] = max(time.Since(began), 1)
		p.appends++
		p.ended = time.Now()
		p.run = p.run.then(p.ended.Sub(began))
	}
	return err
}

// now returns the current latency: the longest of the last latencySamples durations, after ignoring the slowest
// latencyOutliers of them. It returns 0 if there are too few samples.
func (p *appendLatency) now() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.appends < latencySamples {
		return 0
	}
	took := p.took
	slices.Sort(took[:])
	return took[latencySamples-1-latencyOutliers]
}

// count returns the total number of successful appends.
func (p *appendLatency) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.appends
}

// fastest returns the shortest of the last latencySamples durations, which is the sample least affected by a busy
// CPU. It returns 0 if there are too few samples.
func (p *appendLatency) fastest() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Min(p.took[:])
}

// slowest returns the longest of the last latencySamples durations. It returns 0 if no append has succeeded in the
// last minute.
func (p *appendLatency) slowest() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.ended) > time.Minute {
		return 0
	}
	return slices.Max(p.took[:])
}

// slowRun returns the current run of very slow appends, including the one in progress if it is very slow already.
func (p *appendLatency) slowRun() appendRun {
	p.mu.Lock()
	defer p.mu.Unlock()
	if took := time.Since(p.began); !p.began.IsZero() && took >= verySlowAppend {
		return p.run.then(took)
	}
	return p.run
}

// stuck reports whether an append has been in progress for longer than timeout.
func (p *appendLatency) stuck(timeout time.Duration) bool { return p.running() > timeout }

// running returns for how long the current append has been in progress, or 0 if there is none.
func (p *appendLatency) running() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(0, since(p.began))
}
