package inflight

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// EachPart calls transfer for the parts 0 to n-1 of an object, as many at a time as the Window of ctx
// admits, and at least one. It returns the first error after all calls have ended.
func EachPart(ctx context.Context, n int, transfer func(ctx context.Context, i int) error) error {
	w := Of(ctx)
	group, running := errgroup.WithContext(ctx)
	own, ended := make(chan struct{}, 1), make(chan struct{}, 1)
	var skipped error
	for next := 0; next < n; {
		if skipped = running.Err(); skipped != nil {
			break
		}
		var end func()
		select {
		case own <- struct{}{}:
			end = func() { <-own }
		default:
			if w != nil {
				end = w.try(&w.parts)
			}
		}
		if end == nil {
			select {
			case <-running.Done():
			case <-ended:
			case <-time.After(time.Second): // the limit may have grown, or other objects have ended
			}
			continue
		}
		i := next
		next++
		group.Go(func() error {
			defer signal(ended)
			defer end()
			return transfer(running, i)
		})
	}
	return cmp.Or(group.Wait(), skipped)
}
