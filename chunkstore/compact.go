package chunkstore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
)

// sparse reports whether a segment wastes most of its room and is better
// written anew: only where holes give nothing back. The caller holds d.mu.
func (d *Disk) sparse(s *segment) bool {
	return !d.can.punch && s.sealed && s.live > 0 && 2*s.live < int64(s.next)
}

// compactIfSparse has a segment compacted if it is sparse.
func (d *Disk) compactIfSparse(number uint32) {
	d.mu.Lock()
	s := d.segments[number]
	due := s != nil && d.sparse(s) && !s.compacting
	if due {
		s.compacting = true
	}
	d.mu.Unlock()
	if due {
		d.keeper.add(func() { d.compact(s) })
	}
}

// movesAtOnce is how many chunks a compaction moves at a time. They share syncs, as the writes
// of clients do; one at a time would fall behind those.
const movesAtOnce = 32

// manyShort is how many short segments, which restarts leave, are put up with.
const manyShort = 16

// shortSegments returns the segments that are worth being written together.
func (d *Disk) shortSegments() []*segment {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var short []*segment
	for _, s := range d.segments {
		if s.sealed && s.live > 0 && s.next < d.segmentUnits/8 {
			short = append(short, s)
		}
	}
	if len(short) < manyShort {
		return nil
	}
	return short
}

// compact moves the chunks of a segment elsewhere, until nothing is left in it.
func (d *Disk) compact(s *segment) {
	d.mu.RLock()
	if s.live == 0 { // emptied while it waited
		d.mu.RUnlock()
		return
	}
	var chunks []layout.ChunkID
	d.index.all(func(e entry, table []place) {
		inside := func(p place) bool { return p.segment == s.number }
		if inside(e.at) || slices.ContainsFunc(table, inside) {
			chunks = append(chunks, e.id)
		}
	})
	d.mu.RUnlock()
	var failed atomic.Bool
	var moving sync.WaitGroup
	turns := make(chan struct{}, movesAtOnce)
	for _, id := range chunks {
		if turns <- struct{}{}; d.closing.Err() != nil || failed.Load() {
			break
		}
		moving.Go(func() {
			defer func() { <-turns }()
			if err := d.move(d.closing, id); err != nil && !errors.Is(err, ErrNotFound) {
				// A damaged chunk stays where it is, for others to find.
				d.log.Warn("cannot move a chunk during compaction", "chunk", id, "segment", segmentName(s.number), "err", err)
				if !errors.Is(err, ErrCorrupt) {
					failed.Store(true)
				}
			}
		})
	}
	moving.Wait()
	if failed.Load() { // the next delete in the segment tries again
		d.mu.Lock()
		s.compacting = false
		d.mu.Unlock()
	}
}

// move writes a chunk anew, frame by frame as it is, and kills the old copy
// before anybody can delete the new one.
func (d *Disk) move(ctx context.Context, id layout.ChunkID) error {
	old, err := d.condemn(id)
	if err != nil {
		return err
	}
	defer d.unclaim(id)
	c, err := d.acquire(id)
	if err != nil {
		return err
	}
	defer c.release()
	label, err := c.label()
	if err != nil {
		return err
	}
	w := d.newWriter(ctx, id, label)
	defer w.Abort()
	w.moving = true
	buf := make([]byte, MaxFrameSize)
	for n := range blockCount(c.size) {
		at, offset := c.locate(n)
		s, err := c.segment(at.segment)
		if err != nil {
			return err
		}
		frame := buf[:min(layout.BlockSize, c.size-n*layout.BlockSize)+ChecksumSize]
		if err := s.readAt(frame, at.offset()+offset); err != nil {
			return err
		}
		if err := w.writeRaw(frame); err != nil {
			return err
		}
	}
	if err := w.Commit(); err != nil {
		return err
	}
	t := tombstone{id, old.at.segment, old.sequence}
	if err := d.entomb(t); err != nil {
		d.haunt(t)
		return err
	}
	for _, s := range w.emptied {
		d.drop(s)
	}
	return nil
}
