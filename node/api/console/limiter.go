package console

import (
	"net/netip"
	"sync"
	"time"
)

// An address may fail to sign in failureBurst times in a row, and then once every failureInterval.
const (
	failureBurst    = 10
	failureInterval = 6 * time.Second
	maxAddresses    = 10_000
)

// limiter limits failed sign-ins per address. Each attempt counts as a failure until it is
// refunded, so concurrent attempts cannot exceed the limit.
type limiter struct {
	mu      sync.Mutex
	cleared map[netip.Addr]time.Time // when the failures of an address will be forgotten
}

// take counts an attempt and returns zero, or returns how long the client must wait.
func (l *limiter) take(client netip.Addr, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	client = network(client)
	cleared, known := l.cleared[client]
	debt := max(0, cleared.Sub(now)) + failureInterval
	if wait := debt - failureBurst*failureInterval; wait > 0 {
		return wait
	}
	if l.cleared == nil {
		l.cleared = map[netip.Addr]time.Time{}
	}
	if !known && len(l.cleared) >= maxAddresses {
		l.evict()
	}
	l.cleared[client] = now.Add(debt)
	return 0
}

// refund takes back an attempt that was not a failure. Earlier failures still count.
func (l *limiter) refund(client netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	client = network(client)
	if cleared, known := l.cleared[client]; known {
		l.cleared[client] = cleared.Add(-failureInterval)
	}
}

// evict removes the address with the fewest failures in a small sample.
func (l *limiter) evict() {
	var least netip.Addr
	seen := 0
	for client, cleared := range l.cleared {
		if seen == 0 || cleared.Before(l.cleared[least]) {
			least = client
		}
		if seen++; seen == 16 {
			break
		}
	}
	delete(l.cleared, least)
}

// network treats an IPv6 /64 as one address, because one machine can use all of it.
func network(client netip.Addr) netip.Addr {
	if client.Is6() {
		return netip.PrefixFrom(client, 64).Masked().Addr()
	}
	return client
}
