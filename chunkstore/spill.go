package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// This file limits the memory of writers whose data arrives slowly. A chunk is written to the drive in pieces of
// eight blocks (about 512 KiB), which are appended to files called segments. A writer collects one piece at a time
// in its staging buffer.
//
// If the piece fills within spillAfter, the buffer is not charged to the memory budget (DiskConfig.Budget). Such
// buffers cannot add up to much memory, because pieces cannot keep filling faster than the drive writes them. A
// writer that takes longer to fill its piece is called slow, and must borrow the memory of its buffer from the
// budget. If it cannot borrow, it spills: it reserves space on the drive for the whole piece, writes as many whole
// units (4 KiB) as it has, and keeps only the remainder in memory.
const (
	spillAfter     = 100 * time.Millisecond
	slowSpillAfter = 400 * time.Millisecond // replaces spillAfter on a slow (spinning) drive, where a spill costs a seek
	// maxSpills is how many writers of a drive may spill at the same time. The limit exists because each spill
	// blocks an operating system thread while it writes.
	maxSpills = 4
	// maxBorrowed limits the total bytes that slow writers borrow on a fast drive. Spilling is cheap on such a
	// drive, so the memory is better used elsewhere.
	maxBorrowed = 24 << 20
)

// spill is the part of a diskWriter's state that detects slow input and tracks spilled data. diskWriter.mu guards
// it.
type spill struct {
	timer    *time.Timer
	watching bool // the timer is running
	slow     bool // the current piece did not fill within Disk.spillAfter
	borrowed int64
	added    time.Time // when the last full block arrived

	// These fields describe the beginning of the current piece, if that has been spilled to the drive. The
	// writer's staging buffer holds the data that follows it.
	written int // number of bytes spilled, a multiple of unitSize
	at      place
	segment *segment // the segment with the spilled bytes; the writer holds a reference to it whenever written > 0
}

func (d *Disk) spillAfter() time.Duration {
	if d.medium.get() == vfs.Fast {
		return spillAfter
	}
	return slowSpillAfter
}

// borrow borrows n bytes from the budget for the buffer of a slow writer, and reports whether it succeeded.
func (d *Disk) borrow(n int64) bool {
	if d.medium.get() == vfs.Fast && d.borrowed.Load()+n > maxBorrowed || !d.cfg.Budget.Borrow(n) {
		return false
	}
	d.borrowed.Add(n)
	return true
}

// awaitSpills blocks until the writers that are already waiting to spill have started to do so. Writers call it
// before they grow a buffer, so that memory is not allocated faster than spills free it.
func (d *Disk) awaitSpills() {
	d.spills <- struct{}{}
	<-d.spills
}

// watch starts a timer that calls checkSlow unless the current piece is completed first.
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

// unwatch stops the timer and gives any borrowed memory back to the budget. It is called when the buffer is being
// written to the drive or is no longer needed.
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

// checkSlow runs on the timer of a writer whose piece is filling slowly. It borrows the memory for the writer's
// buffer. It spills instead if memory is short or no block has arrived for maxHoldIdle.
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
		_ = w.fail(err) // the writer's next method call returns the error
		return
	}
	rest := newStaging(unitSize)
	w.filled = copy(rest.bytes, w.staging.bytes[whole:w.filled])
	w.staging.free()
	w.staging = rest
}

// writeSpill appends b, which must consist of whole units, to what has been spilled of the current piece. The
// first call for a piece reserves the space for the whole piece.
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

// finishSpill writes the rest of a piece that was partly spilled and is now full.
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

// unspill reads spilled data back into the staging buffer and verifies it. Commit calls it because the spilled
// blocks turned out to be among the chunk's last blocks. The format does not store those as a piece. They must be
// written together with the chunk's header, in the structure that doc.go calls the record.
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
		return readError(err, w.spill.segment.path, w.spill.at.offset(), w.spill.written)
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

// dropSpill frees the space that was reserved for a spilled piece that was never completed.
func (w *diskWriter) dropSpill() {
	if s := &w.spill; s.written > 0 {
		w.disk.punchAll([]place{s.at}, pieceUnits)
		w.disk.release(s.segment)
	}
}
