package chunkstore

import (
	"errors"

	"github.com/partstore/partstore/internal/layout"
)

// A segment is a file to which chunks are appended. When it stops growing, it is sealed: it gets a footer that
// lists its chunks, so that opening the store does not have to read the whole file.

// release drops a reference to a growing segment. Each writer with uncommitted data in the segment holds a
// reference. The store holds another for as long as it directs new appends to the segment. When the last reference
// is dropped, the segment is sealed in the background.
func (d *Disk) release(s *segment) {
	if s.users.Add(-1) == 0 {
		d.taskQueue.add(func() {
			d.seal(s)
			// the segment may already contain deleted chunks, and compaction could not free their space until it
			// was sealed
			d.compactSoon()
		})
	}
}

// seal finishes a segment that has stopped growing. It writes the footer, or deletes the segment if no chunk has
// data in it any more. A failure to write the footer loses nothing, because a segment without a footer is searched
// for chunks when the store opens.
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

// chunksOf returns the chunks in records that still exist and have not been moved out of s. The caller holds d.mu.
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
