package tick

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, step := range []struct {
			sleep, takes time.Duration
			err          error
		}{
			{-time.Second, 0, nil},
			{time.Second, time.Second, nil},
			{time.Hour, 2 * time.Second, context.DeadlineExceeded},
			{0, 0, context.DeadlineExceeded},
		} {
			began := time.Now()
			if err := Sleep(ctx, step.sleep); !errors.Is(err, step.err) || time.Since(began) != step.takes {
				t.Errorf("Sleep(%s) = %v after %s, want %v after %s", step.sleep, err, time.Since(began), step.err, step.takes)
			}
		}
	})
}

func TestWhileLeadingFollowsLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leads, running atomic.Bool
		var starts atomic.Int32
		go WhileLeading(t.Context(), time.Second, leads.Load, func(ctx context.Context) {
			starts.Add(1)
			running.Store(true)
			<-ctx.Done()
			running.Store(false)
		})
		for i, want := range []bool{false, true, true, false, true} {
			leads.Store(want)
			synctest.Sleep(time.Second)
			if running.Load() != want {
				t.Errorf("step %d: running = %t, want %t", i, !want, want)
			}
		}
		if got := starts.Load(); got != 2 {
			t.Errorf("the work started %d times, want 2", got)
		}
	})
}

func TestWhileLeadingRepeatsWorkThatReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		<-EndOf(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		passes := 0
		WhileLeading(ctx, time.Second, func() bool { return true }, func(context.Context) { passes++ })
		if passes != 3 {
			t.Errorf("%d passes, want 3", passes)
		}
	})
}
