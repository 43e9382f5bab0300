package metadata

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlySlowRoundsOverlap(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		took     []time.Duration // the duration of each round; the list repeats
		inFlight int
	}{
		"loopback":    {[]time.Duration{ms}, 1},
		"busy CPU":    {[]time.Duration{ms, 20 * ms, 30 * ms}, 1},
		"long link":   {[]time.Duration{25 * ms}, maxRounds},
		"lost packet": {append([]time.Duration{ms, time.Minute}, slices.Repeat([]time.Duration{ms}, 2000)...), 2},
		"frozen peer": {[]time.Duration{time.Minute}, maxRounds},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				var workers, callers sync.WaitGroup
				var mu sync.Mutex
				var asked, running, most int
				r := newRounds(ctx, &workers, func(context.Context) (time.Time, error) {
					mu.Lock()
					began, took := time.Now(), c.took[asked%len(c.took)]
					asked, running, most = asked+1, running+1, max(most, running+1)
					mu.Unlock()
					time.Sleep(took)
					mu.Lock()
					defer mu.Unlock()
					running--
					return began, nil
				})
				for range 2000 {
					callers.Go(func() {
						came := time.Now()
						if began, err := r.join(ctx); err != nil || began.Before(came) {
							t.Errorf("the round began %s before its caller came: %v", came.Sub(began), err)
						}
					})
					time.Sleep(300 * time.Microsecond)
				}
				callers.Wait()
				cancel()
				workers.Wait()
				if most != c.inFlight {
					t.Errorf("%d rounds in flight, want %d", most, c.inFlight)
				}
			})
		})
	}
}
