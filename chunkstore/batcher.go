package chunkstore

import (
	"sync"
	"time"
)

// batcher lets concurrent callers share one operation, such as a sync. The caller that adds the first item of a
// batch runs the operation for the whole batch, and the others wait for it. A batch accepts items until it is
// closed; later items go to the next batch.
type batcher[T any] struct {
	// do processes a batch. It may call batch.take to get items while the batch is still open. Before it returns
	// nil, it must call batch.close and also process the items that batch.close returns.
	do func(*batch[T]) error

	running sync.Mutex // held while do runs
	mu      sync.Mutex
	next    *batch[T] // the batch that is open, or nil
}

type batch[T any] struct {
	of      *batcher[T]
	items   []T           // items that take has not returned yet; guarded by of.mu
	arrived chan struct{} // created when take starts to wait, and closed when the next item arrives; guarded by of.mu
	done    chan struct{}
	err     error // set before done is closed
}

// add adds item to the open batch, waits until that batch has been processed, and returns the batch's error.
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

// take returns the items that no earlier call has returned. If there are none, it waits up to timeout for an item
// to arrive.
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

// close stops the batch from accepting items, and returns the items that take has not returned yet.
func (b *batch[T]) close() []T {
	b.of.mu.Lock()
	if b.of.next == b {
		b.of.next = nil
	}
	b.of.mu.Unlock()
	return b.take(0)
}
