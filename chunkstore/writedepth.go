package chunkstore

import (
	"cmp"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// This file limits how much data waits in the queue of a device.

// The limits of a writeDepth, in concurrent writes.
const minDepth, maxDepth = 2, 64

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

// The limits of the size of one write, unless it consists of a single buffer.
const minWriteBytes, maxWriteBytes = 2 * pieceBytes, (maxCollected + 1) * pieceBytes

// writeRun writes a run in calls that each take about vfs.LongCall at most. A batch of commits can hold more than
// 100 MiB. As one call, it would block all other I/O for seconds, and the drive would seem to hang.
func (l *lane) writeRun(r *run) error {
	offset := int64(r.unit) * unitSize
	for buffers := r.buffers; len(buffers) > 0; {
		limit := cmp.Or(l.writeLimit.Load(), maxWriteBytes)
		n, size := 1, int64(len(buffers[0]))
		for ; n < len(buffers) && size+int64(len(buffers[n])) <= limit; n++ {
			size += int64(len(buffers[n]))
		}
		began := time.Now()
		if err := r.segment.writer.WriteBuffers(buffers[:n], offset); err != nil {
			return err
		}
		if size >= pieceBytes { // the time of a shorter write says little about the drive's rate
			fits := size * int64(vfs.LongCall) / int64(max(time.Since(began), 1))
			l.writeLimit.Store(min(max(fits, minWriteBytes), maxWriteBytes))
		}
		buffers, offset = buffers[n:], offset+size
	}
	return nil
}
