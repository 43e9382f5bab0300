package object

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestPublicClientsCannotEvictAProxy(t *testing.T) {
	var f forwarders
	proxy, start := netip.MustParseAddr("10.0.0.100"), time.Unix(1.7e9, 0)
	f.add(proxy, start)
	for i := range 200 {
		f.add(netip.AddrFrom4([4]byte{203, 0, 113, byte(i)}), start.Add(time.Second))
	}
	if got := f.recent(start.Add(time.Minute)); len(got) != 1+maxForwarders || !slices.Contains(got, proxy) {
		t.Errorf("got %v", got)
	}
	if got := f.recent(start.Add(2 * time.Hour)); len(got) > 0 {
		t.Errorf("after two hours: %v", got)
	}
}

// The list is part of the report from which nodes read each other's clocks, and Config.Now may be waiting for those.
func TestUntrustedProxiesDoNotWaitForTheClusterTime(t *testing.T) {
	New(Config{Now: func() time.Time {
		t.Error("the cluster time was read")
		return time.Now()
	}}).UntrustedProxies()
}
