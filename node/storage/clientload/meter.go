// Package clientload measures how busy the cluster is with client requests, so that healing, scrubbing and
// rebalancing can yield to them. A Meter measures one node. A Monitor adds a sample of the other nodes, and
// estimates how fast background work can run.
package clientload

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/storage/repair"
)

// loadWindow is the time constant of the moving average of the client load.
const loadWindow = 2 * time.Second

// Meter measures the client load of a node, which is the average number of requests that the node is working on.
// Time spent waiting for a slow client does not count. A Meter also tracks the latency of the requests.
//
// A Meter uses no timer, so it never wakes an idle node. The zero value is ready to use, and is safe for
// concurrent use.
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
	counted time.Time // Meter.average includes the work on this request up to this instant
	// waited is the value of front.WaitedForClient at the instant `counted`: the total time that the node had
	// spent waiting for the client on this connection.
	waited time.Duration
	worked time.Duration // time spent working on the request since Meter.observe last recorded its latency
	bytes  int64         // the connection's byte count (front.ClientBytes) when `worked` last started from zero
}

// Track counts the request with the context ctx as in flight until the caller calls done.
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

// observe records the latency of r in m.latency. A long request is recorded in portions, each of which covers the
// working time and the bytes transferred since the previous portion. observe does nothing if the current portion
// has fewer than minBytes bytes.
func (m *Meter) observe(r *meteredRequest, minBytes int64) {
	if bytes := front.ClientBytes(r.ctx); bytes-r.bytes >= minBytes {
		m.latency.observe(m.at, r.worked, bytes-r.bytes)
		r.worked, r.bytes = 0, bytes
	}
}

// clients returns the current load and the request statistics of the last second, including long transfers that
// are still in flight.
//
// A positive duration `disturbed` means that healing may slow requests down for that long, starting now. m.latency
// then ignores the requests of that period when it measures the usual latency.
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

// load returns the moving average of the load, including the requests in flight.
func (m *Meter) load() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.decay()
	for r := range m.running {
		m.count(r)
	}
	return m.average
}

// decay ages the moving average by the time since its last update. The caller must hold m.mu.
func (m *Meter) decay() {
	now := time.Now()
	m.average *= 1 - loadWeight(now.Sub(m.at))
	m.at = now
}

// count adds the time that the node has worked on r since r.counted to the moving average. The caller must hold
// m.mu, and must have called decay first.
func (m *Meter) count(r *meteredRequest) {
	span, waited := m.at.Sub(r.counted), front.WaitedForClient(r.ctx)
	if worked := span - (waited - r.waited); worked > 0 {
		m.average += float64(worked) / float64(span) * loadWeight(span)
		r.worked += worked
	}
	r.counted, r.waited = m.at, waited
}

// loadWeight returns the weight, from 0 to 1, that the most recent span of time has in the moving average.
func loadWeight(span time.Duration) float64 {
	return -math.Expm1(-float64(span) / float64(loadWindow))
}

// HandleLoad serves calls.Load, with which another node asks for this node's load.
func (m *Meter) HandleLoad(context.Context, layout.NodeID, struct{}) (float64, error) {
	return m.load(), nil
}

// HandleClients serves calls.Clients, with which a healing node asks for this node's request statistics. It is
// used while this node is starting and does not know the size of its cluster yet. Afterwards,
// Monitor.HandleClients serves the call.
func (m *Meter) HandleClients(_ context.Context, _ layout.NodeID, request clientsRequest) (repair.Clients, error) {
	return m.respond(request, 0), nil
}

// respond returns this node's request statistics for a node that is healing. nodes is the number of nodes in the
// cluster, or 0 if that is unknown.
func (m *Meter) respond(request clientsRequest, nodes int) repair.Clients {
	var disturbed time.Duration
	// Disturbs means that the caller is healing fast enough to slow down requests. Assume that this continues
	// until the caller's next call to this node is likely to have arrived. The time between such calls grows with
	// the size of the cluster, because in each round the caller asks only sampleSize randomly chosen nodes.
	if request.Disturbs {
		disturbed = 2500 * time.Millisecond * time.Duration(1+nodes/(sampleSize+2))
	}
	return m.clients(disturbed)
}
