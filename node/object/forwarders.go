package object

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/policy"
)

const (
	// maxForwarders limits the internal addresses that are kept, and also the public ones. The limits
	// are separate so that clients on the Internet cannot hide a proxy.
	maxForwarders = 4
	// forwarderAge is how long an address is reported after its last request.
	forwarderAge = time.Hour
)

// forwarders are the addresses outside trusted_proxies whose forwarded requests met a condition on
// the source address. Any client can get its own address in here, but no other text.
type forwarders struct {
	mu   sync.Mutex
	last map[netip.Addr]time.Time
}

func (f *forwarders) add(from netip.Addr, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil {
		f.last = map[netip.Addr]time.Time{}
	}
	f.last[from] = now
	oldest, alike := from, 0
	for a, at := range f.last {
		if front.IsInternal(a) == front.IsInternal(from) {
			if alike++; a != from && (oldest == from || at.Before(f.last[oldest])) {
				oldest = a
			}
		}
	}
	if alike > maxForwarders {
		delete(f.last, oldest)
	}
}

func (f *forwarders) recent(now time.Time) []netip.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.last, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) > forwarderAge })
	return slices.SortedFunc(maps.Keys(f.last), netip.Addr.Compare)
}

func (j *Judge) noteForwarder(who Subject, r *policy.Ruling) {
	if r.DoubtsAddress() && who.From.IsValid() {
		j.service.forwarders.add(who.From, j.service.Now())
	}
}

// UntrustedProxies returns some of the addresses outside trusted_proxies that sent a forwarding header
// in the last hour, with a request for which a policy tests the source address.
func (s *Service) UntrustedProxies() []netip.Addr { return s.forwarders.recent(s.Now()) }
