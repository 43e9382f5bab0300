package erasure

import (
	"sync"
	"time"
)

// latency estimates how long it usually takes to read from or write to a chunk. Reads and writes use the estimate
// to decide when to stop waiting for a slow chunk and continue without that chunk. Like TCP's estimate of the
// round-trip time, latency keeps moving averages of the duration and of its deviation.
type latency struct {
	factor time.Duration // the timeout is this multiple of the usual duration, which is mean + 4*deviation
	// least sets the shortest timeout: the method `timeout` never returns less than its argument divided by this
	// number.
	least time.Duration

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

// usual returns the mean duration, or 0 if there are too few samples.
func (p *latency) usual() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.samples < minSamples {
		return 0
	}
	return p.mean
}

// writeHedge returns how long a write waits for a chunk that it can do without. Config.Hedge does not limit that time
// while most chunks are slow, as they are if CPUs or links are saturated: a chunk is late only if it differs from the others.
func (e *Engine) writeHedge() time.Duration {
	const lateFactor, maxHedges = 4, 10
	return max(e.writes.timeout(e.cfg.Hedge), min(lateFactor*e.medianWrites.usual(), maxHedges*e.cfg.Hedge))
}
