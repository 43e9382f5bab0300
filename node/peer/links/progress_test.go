package links

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAStreamIsBlockedOnlyIfNoDataReachesItsPeer(t *testing.T) {
	for _, tc := range []struct {
		name       string
		eachSecond func(own, other *fakeSocket)
		blocked    bool
	}{
		{"packets are dropped", func(_, _ *fakeSocket) {}, true},
		{"the link is full", func(_, other *fakeSocket) { other.acked.Add(1500) }, false},
		{"the drive is spinning up", func(own, _ *fakeSocket) { own.acked.Store(minWindow) }, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := fakeMonitor()
				s, own := fakeStream(t, m)
				_, other := fakeStream(t, m)
				s.Wait(true)
				for range 8 {
					tc.eachSecond(own, other)
					time.Sleep(time.Second)
				}
				if got := s.Progress().Blocked; got != tc.blocked {
					t.Errorf("Blocked = %t, want %t", got, tc.blocked)
				}
			})
		})
	}
}
