package tunable

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// Sleep waits until pause(value) has passed since the call, or ctx ends, and returns ctx.Err(). A change of the value
// shortens or extends the wait.
func (v Value[T]) Sleep(ctx context.Context, pause func(T) time.Duration) error {
	for began := time.Now(); ; {
		changed := v.Changed()
		select {
		case <-changed:
			continue
		case <-ctx.Done():
		case <-time.After(pause(v.Get()) - time.Since(began)):
		}
		return ctx.Err()
	}
}

// While returns a context that ends as soon as v differs from value. The caller must call stop.
func (v Value[T]) While(ctx context.Context, value T) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	if v.source == nil {
		return ctx, cancel
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		for changed := v.Changed(); ctx.Err() == nil && v.Get() == value; changed = v.Changed() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

// Follow calls work with the value, and again with each new value, until ctx ends. A change cancels the running call.
func (v Value[T]) Follow(ctx context.Context, work func(context.Context, T)) {
	for ctx.Err() == nil {
		value := v.Get()
		unchanged, stop := v.While(ctx, value)
		work(unchanged, value)
		<-unchanged.Done()
		stop()
	}
}

// Every is tick.Every for an interval that can change.
func Every(ctx context.Context, interval Duration, do func() error) (err error) {
	for err == nil && ctx.Err() == nil {
		changed := interval.Changed()
		select {
		case <-ctx.Done():
		case <-changed:
		case <-tick.EndOf(interval.Get()):
			err = do()
		}
	}
	return err
}

// EveryWhileLeading is tick.EveryWhileLeading for an interval that can change. A change acts like a loss of leadership.
func EveryWhileLeading(ctx context.Context, leads func() bool, interval Duration, reset func(), pass func(context.Context)) error {
	interval.Follow(ctx, func(ctx context.Context, interval time.Duration) {
		_ = tick.EveryWhileLeading(ctx, leads, interval, reset, pass) // it never fails
	})
	return nil
}
