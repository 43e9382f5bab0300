// Package inflight limits how many transfers to or from another store run at a time. The limit grows
// while that raises the throughput, so that a long round trip does not set a ceiling.
package inflight

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

// The limit of a Window stays between Min and Max. Min objects may always be in transfer, so that the parts
// of a large object cannot hold up other objects.
const (
	Min = 16
	Max = 256
)

// TransferMemory is what a transfer takes besides its payload: a connection with its buffers, and goroutines.
const TransferMemory = 128 << 10

// A Window admits the transfers of one link. It is safe for concurrent use.
type Window struct {
	memory *shares.Pool
	turn   chan struct{} // held by the first caller of Wait
	wake   chan struct{} // for that caller

	mu             sync.Mutex
	objects, parts int // in transfer; an object's own transfer carries one of its parts
	leases         int // how many of those hold memory
	tuner          tuner
}

// New returns a Window that admits more than Min transfers only while half of memory is free. With nil,
// it never does.
func New(memory *shares.Pool) *Window {
	return &Window{memory: memory, turn: make(chan struct{}, 1), wake: make(chan struct{}, 1), tuner: newTuner(time.Now())}
}

// Try admits the transfer of an object if it may begin now, and otherwise returns nil. The caller calls
// end once.
func (w *Window) Try() (end func()) { return w.try(&w.objects) }

// Wait is Try for callers that wait, first come first served. It returns nil only if ctx has ended.
func (w *Window) Wait(ctx context.Context) (end func()) {
	select {
	case <-ctx.Done():
		return nil
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	}
	for {
		if end := w.Try(); end != nil {
			return end
		}
		select {
		case <-ctx.Done():
			return nil
		case <-w.wake:
		}
	}
}

// try admits a transfer, and adds it to a count.
func (w *Window) try(count *int) (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	running, guaranteed := w.objects+w.parts, count == &w.objects && w.objects < Min
	if !guaranteed && running >= w.tuner.limit {
		return nil
	}
	var lease *shares.Lease
	if !guaranteed && running-w.leases >= Min {
		if w.memory == nil || !w.memory.Ample() {
			return nil
		}
		if lease = w.memory.LeaseFor(context.Background(), shares.Reading); !lease.Try(TransferMemory) {
			return nil
		}
		w.leases++
	}
	w.add(count, 1)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if lease != nil {
			lease.Release()
			w.leases--
		}
		w.add(count, -1)
		signal(w.wake)
	}
}

func (w *Window) add(count *int, n int) {
	*count += n
	w.tuner.setRunning(w.objects+w.parts, time.Now())
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

type windowKey struct{}

// With returns the context for a transfer that w has admitted.
func (w *Window) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, windowKey{}, w)
}

// Of returns the Window of a transfer. It may be nil, on which the methods below do nothing.
func Of(ctx context.Context) *Window {
	w, _ := ctx.Value(windowKey{}).(*Window)
	return w
}

// Moved counts bytes of a body.
func (w *Window) Moved(bytes int) { w.tune(func(t *tuner) { t.count(0, bytes, time.Now()) }) }

// Answered counts a response.
func (w *Window) Answered() { w.tune(func(t *tuner) { t.count(1, 0, time.Now()) }) }

// Overloaded reports a request that failed, or that the other store was too busy for.
func (w *Window) Overloaded() { w.tune(func(t *tuner) { t.backOff(time.Now()) }) }

func (w *Window) tune(change func(*tuner)) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.tuner.limit
	if change(&w.tuner); w.tuner.limit > before {
		signal(w.wake)
	}
}
