package chunkstore

import "sync"

// taskQueue runs background tasks, such as writing segment footers and punching holes, in order and one at a time.
type taskQueue struct {
	mu     sync.Mutex
	queue  []func()
	busy   chan struct{} // closed when the queue becomes empty; nil while no task is queued or running
	closed bool
}

// add queues a task. The queue has no explicit limit, because callers queue only a few tasks for each segment at a
// time. After close, add discards the task; the work is then done when the store is next opened.
func (k *taskQueue) add(task func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		return
	}
	k.queue = append(k.queue, task)
	if k.busy == nil {
		k.busy = make(chan struct{})
		go k.run()
	}
}

func (k *taskQueue) run() {
	for {
		k.mu.Lock()
		if len(k.queue) == 0 {
			close(k.busy)
			k.busy = nil
			k.mu.Unlock()
			return
		}
		task := k.queue[0]
		k.queue = k.queue[1:]
		k.mu.Unlock()
		task()
	}
}

// wait blocks until all queued tasks have finished.
func (k *taskQueue) wait() {
	k.mu.Lock()
	busy := k.busy
	k.mu.Unlock()
	if busy != nil {
		<-busy
	}
}

// close waits for all queued tasks, and makes add discard later ones.
func (k *taskQueue) close() {
	for !k.tryClose() {
		k.wait()
	}
}

func (k *taskQueue) tryClose() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.closed = k.busy == nil
	return k.closed
}
