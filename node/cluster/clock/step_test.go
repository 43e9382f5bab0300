package clock

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

func TestAStepIsComparedBeforeAnythingIsDated(t *testing.T) {
	const days = 40 * 24 * time.Hour
	for _, step := range []time.Duration{days, -days} {
		synctest.Test(t, func(t *testing.T) {
			var own, others, comparisons atomic.Int64
			read := func(ahead *atomic.Int64) time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			c := New(func() time.Time { return read(&own) })
			peers := Peers{Nodes: make(clocks, 3).nodes, Ask: func(_ context.Context, node layout.NodeID) (time.Time, error) {
				defer time.Sleep(50 * time.Millisecond)
				if node[0] != 0 {
					return read(&others), nil
				}
				comparisons.Add(1)
				return read(&own), nil
			}}
			var watcher sync.WaitGroup
			t.Cleanup(watcher.Wait)
			watcher.Go(func() { _ = c.Watch(t.Context(), peers) })
			wantMajority := func(when string) {
				if off := c.Now().Sub(read(&others)); off.Abs() > time.Second {
					t.Errorf("%s by %s: the cluster time is off by %s", when, step, off)
				}
			}

			time.Sleep(compareInterval + 75*time.Millisecond) // the second comparison has read the clocks, but has not ended
			own.Add(int64(step))
			others.Add(int64(step))
			var clients sync.WaitGroup
			for range 1000 {
				clients.Go(func() { wantMajority("all stepped") })
			}
			clients.Wait()
			if n := comparisons.Load(); n != 3 {
				t.Errorf("%d comparisons, want 3", n)
			}

			own.Add(int64(step))
			wantMajority("one stepped")
			if c.Verify() == nil {
				t.Error("a clock that was stepped alone may date writes")
			}

			others.Add(int64(step))
			if err := c.Verify(); err != nil {
				t.Errorf("after the others have followed: %v", err)
			}
			wantMajority("the others stepped")
		})
	}
}
