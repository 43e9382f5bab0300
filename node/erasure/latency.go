package erasure

import (
	"sync"
	"time"
)

// latency estimates how long an operation usually takes, in order to decide when a chunk is late. Like TCP's
// estimate of the round-trip time, it keeps moving averages of the duration and of its deviation.
type latency struct {
	factor time.Duration // an operation is late after this multiple of the usual duration
	least  time.Duration // the timeout is at least the maximum timeout divided by least

	mu              sync.Mutex
	samples         int
	mean, deviation time.Duration
}

// minSamples is how many samples are needed before the estimate is used.
const minSamples = 16

// learn adds the duration of one operation to the estimate.
func (p *latency) learn(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.samples++; p.samples == 1 {
		p.mean, p.deviation = took, took/2
		return
	}
	p.deviation += ((took - p.mean).Abs() - p.deviation) / 4
	p.mean += (took - p.mean) / 8
}

// timeout returns how long to wait for an operation before it counts as late. The result is at most limit.
func (p *latency) timeout(limit time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.samples < minSamples {
		return limit
	}
	return min(max(p.factor*(p.mean+4*p.deviation), limit/p.least), limit)
}
