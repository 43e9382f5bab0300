package chunkstore

import (
	"errors"

	"github.com/partstore/partstore/internal/layout"
)

// release drops a reference to a growing segment, a file to which chunks are still being appended. Each writer
// with uncommitted data in the segment holds a reference, and so does the store while the segment has space (see
// segment.users). When the last reference is dropped, the segment is sealed in the background.
func (d *Disk) release(s *segment) {
	if s.users.Add(-1) == 0 {
		d.taskQueue.add(func() {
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
		d.log.Warn("cannot write the footer of a segment", "segment", segmentName(s.number), "err", d.writeOrSyncError(err))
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

// chunksOf returns those of the given chunks that still exist and are currently stored in s. The caller holds
// d.mu.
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
