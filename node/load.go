package node

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/repair"
)

// loadWindow is the time constant of the moving average of the client load.
const loadWindow = 2 * time.Second

// loadMeter measures the client load of a node: the average number of requests that it is working
// on. Time spent waiting for a slow client does not count. It needs no timer, so an idle node
// stays idle. The zero value is ready to use.
type loadMeter struct {
	mu      sync.Mutex
	average float64
	at      time.Time // when average was last updated
	running map[*meteredRequest]struct{}
	latency latencyMeter
}

// meteredRequest is a request in flight.
type meteredRequest struct {
	ctx     context.Context
	counted time.Time     // up to when its work is in the average
	waited  time.Duration // for its client, up to then
	worked  time.Duration // that the latency does not include yet
	bytes   int64         // of its connection, when that work began
}

// track counts a request until the returned function is called.
func (m *loadMeter) track(ctx context.Context) (done func()) {
	r := &meteredRequest{ctx: ctx, counted: time.Now(), waited: front.WaitedForClient(ctx), bytes: front.ClientBytes(ctx)}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running == nil {
		m.running = map[*meteredRequest]struct{}{}
	}
	m.running[r] = struct{}{}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.running, r)
		m.decay()
		m.count(r)
		m.observe(r, 0)
	}
}

// observe adds a request to the latency, if it has transferred so many bytes since it was last added.
func (m *loadMeter) observe(r *meteredRequest, least int64) {
	if bytes := front.ClientBytes(r.ctx); bytes-r.bytes >= least {
		m.latency.observe(m.at, r.worked, bytes-r.bytes)
		r.worked, r.bytes = 0, bytes
	}
}

// clients describes the last second, including long transfers in flight. Requests do not count
// as usual while the node is disturbed.
func (m *loadMeter) clients(disturbed time.Duration) repair.Clients {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.decay()
	if disturbed > 0 {
		m.latency.disturbedUntil = m.at.Add(disturbed)
	}
	for r := range m.running {
		m.count(r)
		m.observe(r, requestBytes)
	}
	c := m.latency.lastSecond(m.at)
	c.Load = m.average
	return c
}

// load returns the moving average, including the requests in flight.
func (m *loadMeter) load() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.decay()
	for r := range m.running {
		m.count(r)
	}
	return m.average
}

// decay brings the average up to the present.
func (m *loadMeter) decay() {
	now := time.Now()
	m.average *= 1 - loadWeight(now.Sub(m.at))
	m.at = now
}

// count adds the work that a request has caused since it was last counted.
func (m *loadMeter) count(r *meteredRequest) {
	span, waited := m.at.Sub(r.counted), front.WaitedForClient(r.ctx)
	if worked := span - (waited - r.waited); worked > 0 {
		m.average += float64(worked) / float64(span) * loadWeight(span)
		r.worked += worked
	}
	r.counted, r.waited = m.at, waited
}

// loadWeight is the share of the moving average that the most recent span of time has.
func loadWeight(span time.Duration) float64 {
	return -math.Expm1(-float64(span) / float64(loadWindow))
}
