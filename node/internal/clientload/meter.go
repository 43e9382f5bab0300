// Package clientload measures how busy clients keep the cluster, so that healing, scrubbing and
// rebalancing can yield to them. A Meter measures one node. A Monitor adds a sample of the other nodes,
// and estimates how fast background work can go.
package clientload

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/repair"
)

// loadWindow is the time constant of the moving average of the client load.
const loadWindow = 2 * time.Second

// Meter measures the client load of a node: the average number of requests that it is working
// on. Time spent waiting for a slow client does not count. It needs no timer, so an idle node
// stays idle. The zero value is ready to use.
type Meter struct {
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

// Track counts a request until the returned function is called.
func (m *Meter) Track(ctx context.Context) (done func()) {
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
func (m *Meter) observe(r *meteredRequest, least int64) {
	if bytes := front.ClientBytes(r.ctx); bytes-r.bytes >= least {
		m.latency.observe(m.at, r.worked, bytes-r.bytes)
		r.worked, r.bytes = 0, bytes
	}
}

// clients describes the last second, including long transfers in flight. Requests do not count
// as usual while the node is disturbed.
func (m *Meter) clients(disturbed time.Duration) repair.Clients {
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
func (m *Meter) load() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.decay()
	for r := range m.running {
		m.count(r)
	}
	return m.average
}

// decay brings the average up to the present.
func (m *Meter) decay() {
	now := time.Now()
	m.average *= 1 - loadWeight(now.Sub(m.at))
	m.at = now
}

// count adds the work that a request has caused since it was last counted.
func (m *Meter) count(r *meteredRequest) {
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

// HandleLoad serves calls.Load.
func (m *Meter) HandleLoad(context.Context, layout.NodeID, struct{}) (float64, error) {
	return m.load(), nil
}

// HandleClients serves calls.Clients on a node that does not know the size of its cluster yet.
func (m *Meter) HandleClients(_ context.Context, _ layout.NodeID, request clientsRequest) (repair.Clients, error) {
	return m.answer(request, 0), nil
}

// answer describes this node's clients to a healing node, in a cluster with the given number of nodes.
func (m *Meter) answer(request clientsRequest, nodes int) repair.Clients {
	var disturbed time.Duration
	if request.Disturbs { // until the caller is likely to have asked again
		disturbed = 2500 * time.Millisecond * time.Duration(1+nodes/(sampleSize+2))
	}
	return m.clients(disturbed)
}
