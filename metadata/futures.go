package metadata

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// futures counts the Raft futures that have not completed yet. A future that is pending when Raft shuts down may
// never complete. Every wait for a future can therefore be cancelled (see Raft.await), and Close lets pending
// futures complete before it shuts Raft down.
type futures struct {
	mu   sync.Mutex
	open int
	idle chan struct{} // created by drain, closed when open reaches 0
}

func (f *futures) add(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open += n; f.open == 0 && f.idle != nil {
		close(f.idle)
		f.idle = nil
	}
}

// drain waits until no future is pending, or until the timeout expires.
func (f *futures) drain(timeout time.Duration) {
	f.mu.Lock()
	if f.open == 0 {
		f.mu.Unlock()
		return
	}
	if f.idle == nil {
		f.idle = make(chan struct{})
	}
	idle := f.idle
	f.mu.Unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-idle:
	case <-timer.C:
	}
}

// await makes a request to Raft and returns the error of its future. It returns early if ctx ends or the registry
// stops. It makes no request if the registry has already stopped, because Raft may be shut down and would queue
// some requests without ever completing them.
func (r *Raft) await(ctx context.Context, request func() raft.Future) error {
	r.futures.add(1) // count the request before checking r.ctx, so that drain cannot miss it
	if r.ctx.Err() != nil {
		r.futures.add(-1)
		return context.Cause(r.ctx)
	}
	f, answer := request(), make(chan error, 1)
	go func() { // ends when the future completes; drain waits for that
		answer <- f.Error()
		r.futures.add(-1)
	}()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}
