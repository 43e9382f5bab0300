package chunkstore

import (
	"errors"
	"sync"

	"github.com/partstore/partstore/internal/layout"
)

// taskQueue runs background tasks, such as writing segment footers and punching holes, in order and one at a time.
type keeper struct {
	mu     sync.Mutex
	queue  []func()
	busy   chan struct{} // closed when the queue becomes empty; nil while no task is queued or running
	closed bool
}

// add queues a task. The queue has no explicit limit, because callers queue only a few tasks for each segment at a
// time. After close, add discards the task; the work is then done when the store is next opened.
func (k *keeper) add(task func()) {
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

func (k *keeper) run() {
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
func (k *keeper) wait() {
	k.mu.Lock()
	busy := k.busy
	k.mu.Unlock()
	if busy != nil {
		<-busy
	}
}

// close waits for all queued tasks, and makes add discard later ones.
func (k *keeper) close() {
	for !k.tryClose() {
		k.wait()
	}
}

func (k *keeper) tryClose() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.closed = k.busy == nil
	return k.closed
}

// release drops a reference to a growing segment (see segment.users). When the last reference is dropped, the
// segment is sealed in the background.
func (d *Disk) release(s *segment) {
	if s.users.Add(-1) == 0 {
		d.keeper.add(func() {
			d.seal(s)
			d.compactSoon() // chunks may have been deleted while the segment was growing
		})
	}
}

// seal finishes a segment that has stopped growing. It writes the footer, which lists the segment's chunks, or
// deletes the segment if it has no live data. A failure to write the footer loses nothing, because a segment
// without a footer is scanned when the store opens.
func (d *Disk) seal(s *segment) {
	if d.Fenced() != nil {
		return
	}
	if s.writer != nil {
		if err := s.writer.Close(); err != nil {
			d.log.Warn("cannot close a segment", "segment", segmentName(s.number), "err", err)
		}
		s.writer = nil
	}
	if err := d.writeFooter(s); err != nil {
		d.log.Warn("cannot write the footer of a segment", "segment", segmentName(s.number), "err", d.graveError(err))
	}
	d.mu.Lock()
	s.sealed, s.records = true, nil
	empty := s.live == 0
	d.mu.Unlock()
	if empty {
		d.drop(s)
	}
}

func (d *Disk) writeFooter(s *segment) error {
	d.mu.RLock()
	empty, chunks := s.live == 0, d.chunksOf(s, s.records)
	d.mu.RUnlock()
	if empty {
		return nil
	}
	footer := encodeFooter(chunks, s.segmentHeader, s.next)
	f, err := d.fs.OpenWrite(s.path)
	if err != nil {
		return err
	}
	at := int64(s.next) * unitSize
	_, err = f.WriteAt(footer, at)
	if err == nil {
		err = f.Truncate(at + int64(len(footer)))
	}
	if err == nil {
		if err = f.Sync(); err != nil {
			err = &syncError{err}
		}
	}
	return errors.Join(err, f.Close())
}

// chunksOf returns those of the given chunks whose current record is in s. The caller holds d.mu.
func (d *Disk) chunksOf(s *segment, records []layout.ChunkID) (chunks []foundChunk) {
	for _, id := range records {
		if e, found := d.index.find(id); found && e.at.segment == s.number {
			chunks = append(chunks, foundChunk{e, d.index.table(e)})
		}
	}
	return chunks
}

// addSegment creates a segment with the next number and adds it to d.segments.
func (d *Disk) addSegment() (*segment, error) {
	d.mu.Lock()
	d.lastSegment++
	number := d.lastSegment
	d.mu.Unlock()
	s, err := d.newSegment(number)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	d.segments[number] = s
	d.mu.Unlock()
	return s, nil
}
