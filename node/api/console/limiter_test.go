package console

import (
	"net/netip"
	"testing"
	"time"
)

func TestLimiter(t *testing.T) {
	var l limiter
	now := time.Now()
	guesser, sameNetwork, other := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8::2"), netip.MustParseAddr("2001:db8:1::1")
	for i := range failureBurst {
		if l.take(guesser, now) != 0 {
			t.Fatalf("the sign-in after %d failures was refused", i)
		}
		l.refund(guesser) // a success must not clear the failures before it
		l.take(guesser, now)
	}
	if wait := l.take(sameNetwork, now); wait != failureInterval {
		t.Errorf("the same network waits %v, want %v", wait, failureInterval)
	}
	if l.take(other, now) != 0 {
		t.Error("another network must wait")
	}
	for i := range 2 * maxAddresses {
		l.take(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now)
	}
	if len(l.cleared) > maxAddresses || l.take(guesser, now) == 0 {
		t.Errorf("%d addresses are kept; want at most %d, with the one that failed most", len(l.cleared), maxAddresses)
	}
	if later := now.Add(failureInterval); l.take(guesser, later) != 0 || l.take(guesser, later) == 0 {
		t.Error("want exactly one attempt after the interval")
	}
}
