package chunkstore

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// This file limits how much data waits in the queue of a device.

// The limits of a queueDepth, in concurrent calls.
const minDepth, maxDepth = 2, 64

// queueDepth limits how many reads, or writes of pieces, a drive gets at once. A saturated device gains nothing from a
// longer queue, but every sync has to pass it, including those of the registry. The limit falls while calls are long,
// and otherwise rises. The zero value is ready.
type queueDepth struct {
	mu      sync.Mutex
	extra   int // the limit is minDepth plus this
	running int
	waiting []chan struct{} // in order of arrival
}

// tryEnter begins a call if that needs no waiting. The caller must then call leave.
func (q *queueDepth) tryEnter() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running >= minDepth+q.extra {
		return false
	}
	q.running++
	return true
}

// enter waits until a call may begin, and returns true. The caller must then call leave. It returns false if cancel is
// closed first.
func (q *queueDepth) enter(cancel <-chan struct{}) bool {
	admitted := make(chan struct{})
	q.mu.Lock()
	q.waiting = append(q.waiting, admitted)
	q.admit()
	q.mu.Unlock()
	select {
	case <-admitted:
		return true
	case <-cancel:
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.waiting, admitted)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i < 0
}

func (q *queueDepth) leave(began time.Time) {
	took := time.Since(began)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running--
	if took >= vfs.LongCall {
		q.extra = max(q.extra-1, 0)
	} else {
		q.extra = min(q.extra+1, maxDepth-minDepth)
	}
	q.admit()
}

// admit needs q.mu.
func (q *queueDepth) admit() {
	for len(q.waiting) > 0 && q.running < minDepth+q.extra {
		close(q.waiting[0])
		q.waiting = q.waiting[1:]
		q.running++
	}
}

// queueRead calls read, which reads the segment up to the offset end, when the drive's queue has room. Cached data does
// not wait.
func (d *Disk) queueRead(ctx context.Context, s *segment, end int64, read func() error) error {
	if !d.reads.tryEnter() {
		if f, err := s.file(); err != nil || !vfs.Uncached(f, end-1) {
			return read()
		}
		if !d.reads.enter(ctx.Done()) {
			return ctx.Err()
		}
	}
	defer d.reads.leave(time.Now())
	return read()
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
