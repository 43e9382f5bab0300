package testwait

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPollReturnsTheLastErrorAtItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, last := time.Now(), errors.New("not yet")
		if err := Poll(time.Minute, func() error { return last }); !errors.Is(err, last) || time.Since(start) != time.Minute {
			t.Errorf("%v after %s", err, time.Since(start))
		}
	})
}

func TestAtKeepsItsDeadline(t *testing.T) {
	const limit = 10 * time.Second
	for _, tc := range []struct {
		worksAfter time.Duration
		hangs      bool // requests that are sent earlier
	}{{time.Second, false}, {limit, false}, {limit + 1, false}, {limit, true}, {limit + 1, true}} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := At(t.Context(), start.Add(limit), func(ctx context.Context) error {
				if time.Since(start) >= tc.worksAfter {
					return ctx.Err()
				}
				if tc.hangs {
					ctx, cancel := context.WithTimeout(ctx, time.Minute)
					defer cancel()
					<-ctx.Done()
				}
				return errors.New("unavailable")
			})
			if (err == nil) != (tc.worksAfter <= limit) || err == nil && time.Since(start) != limit {
				t.Errorf("%+v: %v after %s", tc, err, time.Since(start))
			}
		})
	}
}
