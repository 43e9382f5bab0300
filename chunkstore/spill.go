package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// A writer's buffer is outside the budget only while its pieces fill quickly, so the drive's speed
// limits that memory. A slower writer borrows its buffer. If it cannot, it spills: it reserves the
// space of the piece, writes what it has, and keeps less than one unit.
const (
	spillAfter     = 100 * time.Millisecond
	slowSpillAfter = 400 * time.Millisecond // on a slow drive, where a spill costs a seek
	// maxSpills is how many writers of a drive spill at a time. Each needs a thread.
	maxSpills = 4
	// maxBorrowed limits what the slow writers of a fast drive borrow, because a spill costs little there.
	maxBorrowed = 24 << 20
)

// spill is the state of a writer that may be slow. diskWriter.mu guards it.
type spill struct {
	timer    *time.Timer
	watching bool // the timer is running
	slow     bool // the current piece has been found slow
	borrowed int64
	added    time.Time // the last block

	// The start of the current piece, which precedes the staging buffer.
	written int // whole units, in bytes
	at      place
	segment *segment // in use while written is not 0
}

func (d *Disk) spillAfter() time.Duration {
	if d.medium.get() == vfs.Fast {
		return spillAfter
	}
	return slowSpillAfter
}

// borrow takes memory for the buffer of a slow writer.
func (d *Disk) borrow(n int64) bool {
	if d.medium.get() == vfs.Fast && d.borrowed.Load()+n > maxBorrowed || !d.cfg.Budget.Borrow(n) {
		return false
	}
	d.borrowed.Add(n)
	return true
}

// awaitSpills waits behind the writers that want to spill, so that buffers are not filled faster than
// the drive frees them.
func (d *Disk) awaitSpills() {
	d.spills <- struct{}{}
	<-d.spills
}

// watch has the writer checked unless its piece is full soon.
func (w *diskWriter) watch() {
	s := &w.spill
	switch s.added = time.Now(); {
	case s.watching || w.moving || w.disk.cfg.Budget == nil:
	case s.timer == nil:
		s.watching, s.timer = true, time.AfterFunc(w.disk.spillAfter(), w.checkSlow)
	default:
		s.watching = true
		s.timer.Reset(w.disk.spillAfter())
	}
}

// unwatch is called when the buffer is empty, or no longer needed.
func (w *diskWriter) unwatch() {
	s := &w.spill
	if s.timer != nil {
		s.timer.Stop()
	}
	if s.borrowed > 0 {
		w.disk.cfg.Budget.Return(s.borrowed)
		w.disk.borrowed.Add(-s.borrowed)
	}
	s.watching, s.borrowed = false, 0
}

// checkSlow borrows the buffer of a slow writer, or frees it.
func (w *diskWriter) checkSlow() {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.spill
	if !s.watching || w.err != nil || w.ctx.Err() != nil {
		return
	}
	s.slow = true
	keep := !w.disk.cfg.Budget.Short() && time.Since(s.added) <= maxHoldIdle
	if more := int64(len(w.staging.bytes)) - s.borrowed; keep && (more == 0 || w.disk.borrow(more)) {
		s.borrowed += more
		s.timer.Reset(holdCheck)
		return
	}
	defer w.unwatch()
	whole := w.filled / unitSize * unitSize
	if err := w.writeSpill(w.staging.bytes[:whole]); err != nil {
		_ = w.fail(err) // the next call returns it
		return
	}
	rest := newStaging(unitSize)
	w.filled = copy(rest.bytes, w.staging.bytes[whole:w.filled])
	w.staging.free()
	w.staging = rest
}

// writeSpill appends whole units to the part of the current piece that is on the drive.
func (w *diskWriter) writeSpill(b []byte) (err error) {
	if len(b) == 0 {
		return nil
	}
	d, s := w.disk, &w.spill
	d.spills <- struct{}{}
	defer func() {
		d.long.turned.Store(new(time.Now()))
		<-d.spills
	}()
	defer d.long.takeTurn()()
	if err := d.writable(); err != nil {
		return err
	}
	if s.written == 0 {
		if s.segment, s.at.unit, err = d.long.reserve(pieceUnits); err != nil {
			return err
		}
		s.at.segment = s.segment.number
	}
	offset := s.at.offset() + int64(s.written)
	s.written += len(b)
	if err := s.segment.writer.WriteBuffers([][]byte{b}, offset); err != nil {
		return d.writeError(err)
	}
	return nil
}

// finishSpill writes the rest of a full piece.
func (w *diskWriter) finishSpill() error {
	s := &w.spill
	size := pieceBytes - s.written
	w.staging = w.staging.grow(size, w.filled)
	clear(w.staging.bytes[w.filled:size])
	if err := w.writeSpill(w.staging.bytes[:size]); err != nil {
		return err
	}
	if err := w.pieces.addWritten(s.segment, s.at); err != nil {
		return err
	}
	s.written = 0
	w.disk.release(s.segment)
	return nil
}

// unspill reads the spilled frames back, because the last frames of a chunk belong in its record.
func (w *diskWriter) unspill() error {
	s := &w.spill
	if s.written == 0 {
		return nil
	}
	all := newStaging(s.written + w.filled)
	w.filled = s.written + copy(all.bytes[s.written:], w.staging.bytes[:w.filled])
	w.staging.free()
	w.staging = all
	if n, err := s.segment.writer.ReadAt(all.bytes[:s.written], s.at.offset()); n < s.written {
		return readError(err)
	}
	number := int64(w.pieces.count) * pieceBlocks
	for frame := range slices.Chunk(all.bytes[:w.filled], MaxFrameSize) {
		if _, err := w.seal.Payload(number, frame); err != nil {
			return err
		}
		number++
	}
	return nil
}

// dropSpill frees the space of a piece that never became full.
func (w *diskWriter) dropSpill() {
	if s := &w.spill; s.written > 0 {
		w.disk.punchAll([]place{s.at}, pieceUnits)
		w.disk.release(s.segment)
	}
}
