package inflight

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

// link is another store in virtual time. It answers one request after the other.
type link struct {
	roundTrip, service time.Duration

	mu            sync.Mutex
	free          time.Time
	done, running int
	busy          time.Duration
}

func (l *link) request(ctx context.Context) {
	l.mu.Lock()
	wait := max(time.Until(l.free), 0) + l.service
	l.free, l.running = time.Now().Add(wait), l.running+1
	l.mu.Unlock()
	time.Sleep(wait + l.roundTrip)
	l.mu.Lock()
	l.done, l.running, l.busy = l.done+1, l.running-1, l.busy+wait+l.roundTrip
	l.mu.Unlock()
	Of(ctx).Answered()
}

// load keeps a window full for some time. It returns the requests per second, and how many ran on average.
func (l *link) load(t *testing.T, w *Window, length time.Duration) (rate, running float64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(w.With(t.Context()), length)
	defer cancel()
	l.done, l.busy = 0, 0
	var transfers sync.WaitGroup
	for end := w.Wait(ctx); end != nil; end = w.Wait(ctx) {
		transfers.Go(func() {
			defer end()
			l.request(ctx)
		})
	}
	transfers.Wait()
	return float64(l.done) / length.Seconds(), l.busy.Seconds() / length.Seconds()
}

func TestTheWindowFollowsTheRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := shares.New(128 << 20)
		w, l := New(memory), &link{service: 2 * time.Millisecond}
		for _, roundTrip := range []time.Duration{0, 50 * time.Millisecond, 400 * time.Millisecond, 0} {
			l.roundTrip = roundTrip
			l.load(t, w, time.Minute)
			needed := max(float64(roundTrip/l.service), Min)
			if rate, running := l.load(t, w, 30*time.Second); rate < 450 || running > 2*needed {
				t.Errorf("at %s: %.0f of 500 requests a second, with %.0f at a time where %.0f are needed", roundTrip, rate, running, needed)
			}
		}
		if memory.Free() != memory.Total() {
			t.Errorf("%d bytes of memory were not returned", memory.Total()-memory.Free())
		}
	})
}

func TestTheWindowStaysWithinHalfOfTheMemory(t *testing.T) {
	for extra, memory := range map[float64]*shares.Pool{0: nil, 21: shares.New(40 * TransferMemory)} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{roundTrip: 100 * time.Millisecond}
			if _, running := l.load(t, New(memory), time.Minute); running > Min+extra+1 || running < Min+extra/2 {
				t.Errorf("%.0f transfers at a time, want up to %.0f", running, Min+extra)
			}
		})
	}
}

func TestAnOverloadedStoreGetsFewerTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, l := New(shares.New(128<<20)), &link{roundTrip: 100 * time.Millisecond}
		l.load(t, w, 3*time.Second)
		_, before := l.load(t, w, time.Second)
		w.Overloaded()
		if _, after := l.load(t, w, time.Second); before < Max || after > 0.6*before {
			t.Errorf("%.0f transfers at a time, and %.0f after a refusal", before, after)
		}
	})
}

func TestPartsRunTogetherAndDoNotHoldUpOtherObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(nil)
		defer w.Try()()
		began, calls := time.Now(), make([]int, 4*Min)
		err := EachPart(w.With(t.Context()), len(calls), func(_ context.Context, i int) error {
			time.Sleep(time.Hour)
			calls[i]++
			if i == 0 {
				if end := w.Try(); end != nil {
					end()
				} else {
					t.Error("another object must wait for the parts")
				}
			}
			return nil
		})
		if took := time.Since(began); err != nil || took > 4*time.Hour+time.Minute {
			t.Errorf("EachPart = %v after %s, want 4 hours", err, took)
		}
		for i, n := range calls {
			if n != 1 {
				t.Errorf("part %d was sent %d times", i, n)
			}
		}
	})
}

func TestEachPartNeverSucceedsWithPartsLeft(t *testing.T) {
	errBroken := errors.New("broken")
	var calls atomic.Int32
	err := EachPart(t.Context(), 1000, func(context.Context, int) error {
		calls.Add(1)
		return errBroken
	})
	if !errors.Is(err, errBroken) || calls.Load() == 1000 {
		t.Errorf("EachPart = %v after %d calls", err, calls.Load())
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := EachPart(ctx, 2, func(context.Context, int) error { cancel(); return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("EachPart = %v after its context ended", err)
	}
}
