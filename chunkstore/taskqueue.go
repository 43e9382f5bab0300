package chunkstore

import "sync"

// taskQueue runs a store's background tasks in order, one at a time. The tasks maintain the store's data files
// (segments), for example by finishing a full segment or freeing the space of deleted chunks.
type taskQueue struct {
	mu     sync.Mutex
	queue  []func()
	busy   chan struct{} // closed when the queue becomes empty; nil while no task is queued or running
	closed bool
}

// add queues a task. The queue has no explicit limit, because callers queue only a few tasks for each segment at a
// time. After close, add discards the task. That is safe, because opening the store detects and completes
// unfinished maintenance.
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
