package fanout

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestMapRunsConcurrentlyAndKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := []time.Duration{3 * time.Second, time.Second, 2 * time.Second}
		start := time.Now()
		finished := Map(delays, func(d time.Duration) time.Duration {
			time.Sleep(d)
			return time.Since(start)
		})
		if !slices.Equal(finished, delays) {
			t.Errorf("calls finished after %v, want %v", finished, delays)
		}
	})
}
