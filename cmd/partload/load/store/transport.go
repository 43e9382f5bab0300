package store

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxAddresses = 64
	// addressTimeout is how long a connection is tried before the next address is.
	addressTimeout = 2 * time.Second
)

// spreading sends the requests of one endpoint to all of its addresses in turn.
type spreading struct {
	target      Target
	host        string
	connections int

	mu    sync.Mutex
	lanes []*http.Transport // one for each address that the host had at first
	turn  atomic.Uint64
}

func (t Target) newTransport(endpoint string, connections int) *spreading {
	if t.LookUp == nil {
		t.LookUp = net.DefaultResolver.LookupHost
	}
	s := &spreading{target: t, connections: connections}
	if u, err := url.Parse(endpoint); err == nil { // else each request fails
		s.host = u.Hostname()
	}
	return s
}

// RoundTrip implements http.RoundTripper.
func (s *spreading) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	if s.lanes == nil {
		addresses, _ := s.target.LookUp(r.Context(), s.host) // the dial reports an error
		for lane := range min(max(len(addresses), 1), maxAddresses) {
			s.lanes = append(s.lanes, s.newLane(lane))
		}
	}
	lanes := s.lanes
	s.mu.Unlock()
	return lanes[s.turn.Add(1)%uint64(len(lanes))].RoundTrip(r)
}

func (s *spreading) newLane(lane int) *http.Transport {
	t := &http.Transport{MaxIdleConnsPerHost: s.connections, DisableCompression: true, WriteBufferSize: 16 << 10}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		return s.dial(ctx, network, address, lane)
	}
	if s.target.AdjustTransport != nil {
		s.target.AdjustTransport(t)
	}
	return t
}

// dial tries the lane's own address first. With virtual hosts it uses those of the endpoint too, so no wildcard name is needed.
func (s *spreading) dial(ctx context.Context, network, address string, lane int) (conn net.Conn, first error) {
	_, port, errSplit := net.SplitHostPort(address)
	addresses, err := s.target.LookUp(ctx, s.host)
	if err := cmp.Or(errSplit, err); err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	addresses = slices.Sorted(slices.Values(addresses)) // a name server may rotate them
	for i := range addresses {
		var dialer net.Dialer
		if i < len(addresses)-1 {
			dialer.Timeout = addressTimeout
		}
		if conn, err = dialer.DialContext(ctx, network, net.JoinHostPort(addresses[(lane+i)%len(addresses)], port)); err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func (s *spreading) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, lane := range s.lanes {
		lane.CloseIdleConnections()
	}
}
