package object

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/auth/policy"
)

const (
	// maxForwarders limits how many internal addresses are recorded, and separately how many public ones. With a
	// shared limit, clients on the Internet could push a real proxy out of the list.
	maxForwarders = 4
	// forwarderAge is how long an address is reported after its last request.
	forwarderAge = time.Hour
)

// forwarders records addresses that are probably proxies, but are missing from the setting trusted_proxies. An
// address is recorded if it sends a request with a forwarding header, such as X-Forwarded-For, and a policy tests
// the source address of that request. The client's address is then unknown, which may refuse the request, so the
// operator should be warned. Any client can send such a header. Only the address of the connection is recorded, so
// the client cannot put text of its choice into the warning.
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

func (j *Judge) noteForwarder(who policy.Subject, r *policy.Ruling) {
	if r.DoubtsAddress() && who.From.IsValid() {
		j.service.forwarders.add(who.From, time.Now())
	}
}

// UntrustedProxies returns the addresses that s.forwarders has recorded in the last hour. They are probably
// proxies that should be added to trusted_proxies. The list may be incomplete; see maxForwarders.
func (s *Service) UntrustedProxies() []netip.Addr { return s.forwarders.recent(time.Now()) }
