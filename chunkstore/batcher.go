package chunkstore

import (
	"sync"
	"time"
)

// batcher lets concurrent callers share one piece of work, such as a sync. The first caller of a
// batch does it for all. A batch accepts items until it is closed, and later ones go to the next.
type batcher[T any] struct {
	// do must call close on the batch, unless it fails.
	do func(*batch[T]) error

	running sync.Mutex // held while a batch is done
	mu      sync.Mutex
	next    *batch[T] // the batch that is open, or nil
}

type batch[T any] struct {
	of      *batcher[T]
	items   []T           // not taken yet; guarded by of.mu
	arrived chan struct{} // closed by the next item, if somebody waits; guarded by of.mu
	done    chan struct{}
	err     error // set before done is closed
}

// add returns when a batch with the item in it has been done.
func (b *batcher[T]) add(item T) error {
	b.mu.Lock()
	mine := b.next
	first := mine == nil
	if first {
		mine = &batch[T]{of: b, done: make(chan struct{})}
		b.next = mine
	}
	mine.items = append(mine.items, item)
	if mine.arrived != nil {
		close(mine.arrived)
		mine.arrived = nil
	}
	b.mu.Unlock()
	if !first {
		<-mine.done
		return mine.err
	}
	b.running.Lock()
	defer b.running.Unlock()
	mine.err = b.do(mine)
	mine.close()
	close(mine.done)
	return mine.err
}

// take returns the items that have not been taken yet, and waits up to timeout for one.
func (b *batch[T]) take(timeout time.Duration) (items []T) {
	b.of.mu.Lock()
	defer b.of.mu.Unlock()
	if len(b.items) == 0 && timeout > 0 {
		arrived := make(chan struct{})
		b.arrived = arrived
		b.of.mu.Unlock()
		select {
		case <-arrived:
		case <-time.After(timeout):
		}
		b.of.mu.Lock()
	}
	items, b.items = b.items, nil
	return items
}

// close returns the last items of the batch.
func (b *batch[T]) close() []T {
	b.of.mu.Lock()
	if b.of.next == b {
		b.of.next = nil
	}
	b.of.mu.Unlock()
	return b.take(0)
}
