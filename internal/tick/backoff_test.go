package tick

import (
	"math"
	"testing"
	"time"
)

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	for b, pauses := range map[Backoff][]time.Duration{
		{First: 3, Max: 20}: {3, 6, 12, 20, 20},
		{First: 3, Max: 2}:  {2, 2},
	} {
		var last time.Duration
		for retries, want := range pauses {
			if got := b.Next(last); got != want {
				t.Errorf("%+v: Next(%v) = %v, want %v", b, last, got, want)
			}
			if got := b.Pause(retries); got != want {
				t.Errorf("%+v: Pause(%d) = %v, want %v", b, retries, got, want)
			}
			last = want
		}
		if got := b.Pause(math.MaxInt); got != b.Max {
			t.Errorf("%+v: Pause(MaxInt) = %v, want the limit", b, got)
		}
	}
}
