package clientload

import (
	"math"
	"time"

	"github.com/partstore/partstore/node/storage/repair"
)

// This file detects whether healing slows down a node's client requests. It compares the latency of each request
// with the usual latency, which is the latency without fast healing. A request that takes clearly longer is called
// "late". Healing reduces its rate when too many requests are late, but never below a minimum rate.

const (
	// A request that transfers more than requestBytes counts as several requests of that size, which share its
	// duration equally. This makes the latencies of large and small requests comparable.
	requestBytes = 1 << 20

	// The usual latency is kept as a histogram. Its buckets range from minLatency to about 26 s, with four buckets
	// for each doubling of the latency.
	minLatency     = 100 * time.Microsecond
	latencyBuckets = 72

	// The weight of a request in the histogram starts at 1 and halves every usualHalfLife. If the total weight
	// falls below minUsualRequests, the usual latency is unknown. All requests then count as late. That makes
	// healing slow down to its minimum rate, at which the usual latency can be measured again.
	usualHalfLife    = time.Minute
	minUsualRequests = 20
	assumedLatency   = 20 * time.Millisecond // used while the usual latency is unknown; about one read from a spinning drive

	// A request is late if its latency is at least lateFactor times the usual 99th percentile, and also exceeds
	// that percentile by at least minLateness.
	lateFactor  = 1.2
	minLateness = 500 * time.Microsecond

	// The requests of the last second are counted in recentSlices time slices of length recentSlice.
	recentSlices = 8
	recentSlice  = time.Second / recentSlices
)

// latencyMeter holds the usual latency of a node's requests, and counts the requests of the last second and how
// many of them were late. It learns the usual latency only while no node is healing faster than its minimum rate,
// because faster healing may slow requests down. The field disturbedUntil is the time until which such healing is
// assumed to continue.
//
// The zero value is ready to use. A latencyMeter is not safe for concurrent use.
type latencyMeter struct {
	usual          [latencyBuckets]float64
	usualRequests  float64
	usualSeconds   float64
	lateAfter      time.Duration // a request that takes at least this long is late; 0 if the usual latency is unknown
	disturbedUntil time.Time

	recent [recentSlices]repair.Clients // the current slice is at index 0
	began  time.Time                    // when the current slice began
}

// observe records a request, or a portion of a long request. The argument `worked` is the time that the node spent
// on it, and `bytes` is the amount of data transferred in that time.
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

// advance starts a new time slice if the current slice has ended. It then also decays the histogram and recomputes
// lateAfter.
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

// usualP99 returns the upper bound of the histogram bucket that contains the 99th percentile.
func (m *latencyMeter) usualP99() time.Duration {
	bucket := latencyBuckets - 1
	for slower := m.usual[bucket]; bucket > 0 && slower <= m.usualRequests/100; slower += m.usual[bucket] {
		bucket--
	}
	return time.Duration(float64(minLatency) * math.Exp2(float64(bucket)/4))
}

// lastSecond returns the statistics of the requests in the last second. In the result, UsualLoad is the average
// number of requests that would be in progress if each had the usual latency. The caller must fill in Load, the
// average number that actually were in progress.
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
