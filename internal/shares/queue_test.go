package shares

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueueWaitsAsLongAsItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 100
		p := NewQueue(1, 2*time.Second)
		var all sync.WaitGroup
		for i := range requests {
			all.Go(func() {
				l := p.leaseOf(t, client("", byte(i%7)))
				defer l.Release()
				if err := l.Queue(t.Context(), 1); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
			})
		}
		time.Sleep(9500 * time.Millisecond)
		if got, want := p.Stats(), (QueueStats{Waiting: requests - 10, Longest: 9500 * time.Millisecond, Waits: 9, Waited: 45 * time.Second}); got != want {
			t.Errorf("Stats = %+v, want %+v", got, want)
		}
		all.Wait()
	})
}

func TestAStalledQueueTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewQueue(1, time.Minute)
		p.leaseOf(t, client("", 1)).Try(1)
		for ctx, want := range map[context.Context]time.Duration{t.Context(): time.Minute, Patient(t.Context()): MaxQueued} {
			began := time.Now()
			if err := p.Lease(ctx).Queue(ctx, 1); !errors.Is(err, ErrBusy) || time.Since(began) != want {
				t.Errorf("Queue = %v after %s, want a refusal after %s", err, time.Since(began), want)
			}
		}
		if s := p.Stats(); s.Refused != 2 || s.Waiting != 0 {
			t.Errorf("Stats = %+v", s)
		}
	})
}

// Each request grows one lease in steps, as if reading a document, and then needs a second lease for an upload.
// The requests must not deadlock.
func TestRequestsThatNeedMoreDoNotBlockEachOther(t *testing.T) {
	for _, clients := range []int{1, 10, 250} {
		synctest.Test(t, func(t *testing.T) {
			p := New(1000)
			var all sync.WaitGroup
			for i := range 250 {
				all.Go(func() {
					ctx := With(t.Context(), client("", byte(i%clients)), nil)
					document, upload := p.Lease(ctx), p.LeaseFor(ctx, Writing)
					defer document.Release()
					defer upload.Release()
					for step, l := range []*Lease{document, document, document, upload} {
						if err := l.Queue(ctx, []int64{1, 20, 250, 10}[step]); err != nil {
							t.Errorf("%d clients, step %d: %v", clients, step, err)
							return
						}
						time.Sleep(time.Millisecond)
					}
				})
			}
			all.Wait()
		})
	}
}

func TestOwnSlowRequestsAreCutOffLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, slow := NewQueue(1, time.Minute), &line{slow: true}
		slow.Lease = p.Lease(With(t.Context(), client("", 1), slow))
		slow.Try(1)
		began := time.Now()
		if err := p.leaseOf(t, client("", 1)).Queue(t.Context(), 1); err != nil || time.Since(began) != 20*time.Second {
			t.Errorf("Queue = %v after %s, want success after 20s", err, time.Since(began))
		}
	})
}

func TestAClosedQueueRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := NewQueue(1, time.Minute), time.Now()
		p.Lease(t.Context()).Try(1)
		time.AfterFunc(time.Second, p.CloseQueue)
		for range 2 {
			if err := p.Lease(t.Context()).Queue(t.Context(), 1); !errors.Is(err, ErrBusy) || time.Since(began) != time.Second {
				t.Errorf("Queue = %v after %s", err, time.Since(began))
			}
		}
	})
}
