package drives

import (
	"testing"
	"time"
)

const day = 24 * time.Hour

func TestOnlyALastingSizeIsRegistered(t *testing.T) {
	const size = 20_000
	alternating := func(period time.Duration, other int64) func(time.Duration) int64 {
		return func(at time.Duration) int64 { return []int64{other, size}[at/period%2] }
	}
	for _, tc := range []struct {
		name        string
		size        func(at time.Duration) int64
		least, most int   // bounds on the number of size updates in 30 days
		final       int64 // expected registered size at the end; 0 accepts any size
	}{
		{"grown", func(time.Duration) int64 { return 2 * size }, 1, 1, 2 * size},
		{"shrunk", func(time.Duration) int64 { return size / 2 }, 1, 1, size / 2},
		{"grown every week", func(at time.Duration) int64 { return size * int64(2+at/(7*day)) }, 5, 5, 6 * size},
		{"noise", alternating(time.Hour, size*102/100), 0, 0, size},
		{"spikes", alternating(4*time.Second, 2*size), 0, 0, size},
		{"swings each minute", alternating(time.Minute, size/2), 1, 2, 0},
		{"swings each night", alternating(12*time.Hour, size/2), 1, 6, 0},
	} {
		var tracker sizeTracker
		registered, changes, start := int64(size), 0, time.Unix(1700000000, 0)
		for at := time.Duration(0); at < 30*day; at += 2 * time.Second {
			if now := start.Add(at); tracker.due(registered, tc.size(at), now) {
				tracker.resized(now)
				registered, changes = tc.size(at), changes+1
			}
		}
		if changes < tc.least || changes > tc.most || tc.final != 0 && registered != tc.final {
			t.Errorf("%s: %d changes, to %d", tc.name, changes, registered)
		}
	}
}
