package repair

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRetrySoonEndsTheBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const passTook = 3 * time.Second
		h := &Healer{requests: passRequests{retry: make(chan struct{}, 1)}}
		h.RetrySoon()
		for _, want := range []time.Duration{passTook, time.Minute} {
			ended := time.Now()
			timer := passTimer{Healer: h, pause: time.Minute, began: ended.Add(-passTook)}
			timer.backOff(t.Context())
			if got := time.Since(ended); got != want {
				t.Errorf("the healer waited for %s, want %s", got, want)
			}
		}
	})
}
