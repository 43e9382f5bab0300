package chunkstore

import (
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// The limits of a writeDepth, in concurrent writes.
const minDepth, maxDepth = 4, 64

// writeDepth limits how many pieces are being written to a drive at once. A saturated device gains nothing from a
// longer queue, but every read and sync has to pass it, including those of the registry. The limit falls while writes
// are long, and otherwise rises while writers wait. The zero value is ready.
type writeDepth struct {
	mu      sync.Mutex
	extra   int // the limit is minDepth plus this
	running int
	waiting []chan struct{} // in order of arrival
}

// enter waits until a write may begin. The caller must pass the result to leave.
func (q *writeDepth) enter() (began time.Time) {
	q.mu.Lock()
	if q.running < minDepth+q.extra {
		q.running++
		q.mu.Unlock()
		return time.Now()
	}
	admitted := make(chan struct{})
	q.waiting = append(q.waiting, admitted)
	q.mu.Unlock()
	<-admitted
	return time.Now()
}

func (q *writeDepth) leave(began time.Time) {
	took := time.Since(began)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running--
	if took >= vfs.LongCall {
		q.extra = max(q.extra-1, 0)
	} else if len(q.waiting) > 0 {
		q.extra = min(q.extra+1, maxDepth-minDepth)
	}
	for len(q.waiting) > 0 && q.running < minDepth+q.extra {
		close(q.waiting[0])
		q.waiting = q.waiting[1:]
		q.running++
	}
}
