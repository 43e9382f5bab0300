package chunkstore

import (
	"errors"
	"sync"

	"github.com/partstore/partstore/internal/layout"
)

// keeper does what segments need in the background, one thing at a time.
type keeper struct {
	mu     sync.Mutex
	queue  []func()
	busy   chan struct{} // closed when all has been done; nil if nothing is
	closed bool
}

// add has something done. Each segment is sealed once and waits once at a time for its
// holes, which bounds the queue. After close it is left to the next start.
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

// wait returns when all that was added has been done.
func (k *keeper) wait() {
	k.mu.Lock()
	busy := k.busy
	k.mu.Unlock()
	if busy != nil {
		<-busy
	}
}

// close waits, and has nothing done any more.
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

// release ends a use of a growing segment.
func (d *Disk) release(s *segment) {
	if s.users.Add(-1) == 0 {
		d.keeper.add(func() {
			d.seal(s)
			d.compactSoon() // its chunks may have been deleted while it grew
		})
	}
}

// seal writes the footer of a segment that grows no more, or removes the
// segment if nothing is left in it. Without a footer, which is only an index,
// the segment is read in full when the store opens.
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

// chunksOf returns those of a segment's records that are live. The caller holds d.mu.
func (d *Disk) chunksOf(s *segment, records []layout.ChunkID) (chunks []foundChunk) {
	for _, id := range records {
		if e, found := d.index.find(id); found && e.at.segment == s.number {
			chunks = append(chunks, foundChunk{e, d.index.table(e)})
		}
	}
	return chunks
}

// addSegment makes a new segment for a lane.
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
