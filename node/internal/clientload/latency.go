package clientload

import (
	"math"
	"time"

	"github.com/partstore/partstore/node/repair"
)

const (
	// A request counts once for each requestBytes that it transfers, so that large and small ones are comparable.
	requestBytes = 1 << 20

	// The histogram has four buckets for each doubling, from minLatency to 26 s.
	minLatency     = 100 * time.Microsecond
	latencyBuckets = 72

	// Old requests count half after each usualHalfLife. With fewer than minUsualRequests left, the usual
	// latency is unknown. All requests then count as late, so healing backs off until it is known again.
	usualHalfLife    = time.Minute
	minUsualRequests = 20
	assumedLatency   = 20 * time.Millisecond // a read from a spinning drive

	// A request is late if it takes lateFactor times the usual p99, and at least minLateness longer.
	lateFactor  = 1.2
	minLateness = 500 * time.Microsecond

	// The last second is counted in recentSlices slices.
	recentSlices = 8
	recentSlice  = time.Second / recentSlices
)

// latencyMeter compares the latency of a node's client requests with their usual latency, which it
// learns while no node heals faster than its minimum. The zero value is ready to use. It is not safe
// for concurrent use.
type latencyMeter struct {
	usual          [latencyBuckets]float64
	usualRequests  float64
	usualSeconds   float64
	lateAfter      time.Duration // 0: unknown
	disturbedUntil time.Time

	recent [recentSlices]repair.Clients // the slice in progress comes first
	began  time.Time                    // that slice
}

// observe counts the time that the node worked on a request, and the bytes that it transferred meanwhile.
func (m *latencyMeter) observe(now time.Time, worked time.Duration, bytes int64) {
	m.advance(now)
	requests := max(1, float64(bytes)/requestBytes)
	latency := time.Duration(float64(worked) / requests)
	if m.recent[0].Requests += requests; latency >= m.lateAfter {
		m.recent[0].Late += requests
	}
	if now.After(m.disturbedUntil) {
		bucket := math.Ceil(4 * math.Log2(float64(max(latency, minLatency))/float64(minLatency)))
		m.usual[min(int(bucket), latencyBuckets-1)] += requests
		m.usualRequests += requests
		m.usualSeconds += worked.Seconds()
	}
}

// advance starts a new slice if that is due.
func (m *latencyMeter) advance(now time.Time) {
	age := now.Sub(m.began)
	if age < recentSlice {
		return
	}
	shift := int(min(age/recentSlice, recentSlices))
	copy(m.recent[shift:], m.recent[:])
	clear(m.recent[:shift])
	m.began = now.Add(-age % recentSlice)

	keep := math.Exp2(-float64(age.Truncate(recentSlice)) / float64(usualHalfLife))
	for i := range m.usual {
		m.usual[i] *= keep
	}
	m.usualRequests, m.usualSeconds, m.lateAfter = m.usualRequests*keep, m.usualSeconds*keep, 0
	if m.usualRequests >= minUsualRequests {
		p99 := m.usualP99()
		m.lateAfter = max(time.Duration(lateFactor*float64(p99)), p99+minLateness)
	}
}

// usualP99 returns the upper bound of the bucket with the 99th percentile.
func (m *latencyMeter) usualP99() time.Duration {
	bucket := latencyBuckets - 1
	for slower := m.usual[bucket]; bucket > 0 && slower <= m.usualRequests/100; slower += m.usual[bucket] {
		bucket--
	}
	return time.Duration(float64(minLatency) * math.Exp2(float64(bucket)/4))
}

// lastSecond describes the requests of the last second, without their load.
func (m *latencyMeter) lastSecond(now time.Time) (c repair.Clients) {
	m.advance(now)
	for _, slice := range m.recent {
		c = c.Add(slice)
	}
	mean := assumedLatency.Seconds()
	if m.lateAfter > 0 {
		mean = m.usualSeconds / m.usualRequests
	}
	c.UsualLoad = c.Requests * mean
	return c
}
