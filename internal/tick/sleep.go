package tick

import (
	"context"
	"sync"
	"time"
)

// Sleep waits for d or until ctx ends, and returns ctx.Err(). It does not wait if d is zero or less.
func Sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	return ctx.Err()
}

// WhileLeading runs work on the leader until ctx ends. It calls leads at once, and then at the end of
// each interval, also while work runs. If the node leads, it starts work, unless that is still running.
// Otherwise it cancels the context of work. So work can be one pass, or a loop that keeps the state
// of one period of leadership. WhileLeading returns after work has returned.
//
// The cancellation can be one interval late, so work must check again before it deletes anything.
func WhileLeading(ctx context.Context, interval time.Duration, leads func() bool, work func(context.Context)) {
	for err := ctx.Err(); err == nil; err = Sleep(ctx, Left(interval)) {
		if !leads() {
			continue
		}
		leading, cancel := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() {
			for Sleep(leading, Left(interval)) == nil {
				if !leads() {
					cancel()
				}
			}
		})
		work(leading)
		cancel()
		watcher.Wait()
	}
}

// Every calls do at the end of each interval, until ctx ends or do fails. It returns the error of do.
func Every(ctx context.Context, interval time.Duration, do func() error) (err error) {
	for err == nil && Sleep(ctx, Left(interval)) == nil {
		err = do()
	}
	return err
}

// EveryWhileLeading calls pass at the end of each interval in which the node leads, until ctx ends.
// It calls reset, unless that is nil, whenever the node stops leading. It always returns nil, so that
// a worker can return its result.
func EveryWhileLeading(ctx context.Context, leads func() bool, interval time.Duration, reset func(), pass func(context.Context)) error {
	_ = Sleep(ctx, Left(interval)) // the node is still starting; WhileLeading checks ctx
	WhileLeading(ctx, interval, leads, func(ctx context.Context) {
		for err := ctx.Err(); err == nil && leads(); err = Sleep(ctx, Left(interval)) {
			pass(ctx)
		}
		if reset != nil {
			reset()
		}
	})
	return nil
}
