package chunkstore

import (
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// A long chunk is written in pieces while its data arrives. A piece is a group of eight full blocks with their
// checksums. Pieces are appended to files called segments, which many chunks share. The positions of a chunk's
// pieces form its table, which is stored with the chunk's last blocks when the chunk is committed.

// Budget lends memory for write buffers. Writes are faster with borrowed memory, but they also work if the Budget
// refuses to lend any.
type Budget interface {
	// Borrow takes n bytes if they are available now, and reports whether it did.
	Borrow(n int64) bool
	// Return gives n bytes back.
	Return(n int64)
	// Short reports whether borrowed memory should be returned because it is needed elsewhere.
	Short() bool
}

const (
	// maxCollected is the largest number of a chunk's pieces that are written together. Pieces that are written
	// together can later be read with a single seek. On a spinning drive, that seek takes only about a sixth of
	// the time needed to read 16 pieces, so a higher limit would gain little.
	maxCollected = 16
	// holdCheck is how often a writer that holds borrowed memory checks whether it may keep it.
	holdCheck = 100 * time.Millisecond
	// maxHoldIdle is how long a writer keeps borrowed memory while its client sends no more data.
	maxHoldIdle = 5 * time.Second
)

// pieceWriter writes the pieces of one chunk.
//
// While other chunks are being written to a slow drive, a pieceWriter holds several pieces in memory and appends
// them together. If each piece were written at once, the chunks would be interleaved on the drive, and every later
// read would seek after each piece.
type pieceWriter struct {
	disk  *Disk
	count int            // number of pieces so far, including those still held in memory
	syncs sync.WaitGroup // background syncs that flush the pieces ahead of the commit; see lane.syncEarly

	mu       sync.Mutex // guards the fields below, which checkHeld accesses from a timer until stop is called
	held     []*staging // pieces that are not written yet; their memory is borrowed from the Budget
	added    time.Time  // when the last held piece was added
	timer    *time.Timer
	stopped  bool
	table    []place    // positions of the written pieces
	segments []*segment // segments of the written pieces; the writer holds a reference to each
	err      error      // error from writing held pieces, which later calls return
}

// add takes a full piece, and either writes it or holds it in memory to be written later. It returns the buffer to
// use for the next piece.
func (p *pieceWriter) add(piece *staging) (*staging, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return piece, p.err
	}
	d := p.disk
	if p.count++; p.count == 1 {
		d.long.writers.Add(1)
	}
	collect := d.medium.get() != vfs.Fast && d.cfg.Budget != nil && d.long.writers.Load() > 1
	if !collect || len(p.held)+1 == maxCollected || !d.cfg.Budget.Borrow(pieceBytes) {
		return piece, p.write(append(p.buffers(), piece.bytes[:pieceBytes]))
	}
	p.held, p.added = append(p.held, piece), time.Now()
	if p.timer == nil {
		p.timer = time.AfterFunc(holdCheck, p.checkHeld)
	}
	return newStaging(pieceBytes), nil
}

// addWritten adds a piece that the caller has already written to the drive. Writers whose data arrives slowly
// write their pieces themselves, in several steps (see spill.go).
func (p *pieceWriter) addWritten(s *segment, at place) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && len(p.held) > 0 { // the held pieces must precede this piece in the table
		p.err = p.write(p.buffers())
	}
	if p.err != nil {
		return p.err
	}
	if p.count++; p.count == 1 {
		p.disk.long.writers.Add(1)
	}
	p.enter(s, at)
	p.disk.long.syncEarly(s, &p.syncs)
	return nil
}

// checkHeld runs on the timer. It writes the held pieces if the Budget needs their memory back, or if no piece has
// been added for maxHoldIdle.
func (p *pieceWriter) checkHeld() {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.stopped || len(p.held) == 0:
		p.timer = nil
	case p.disk.cfg.Budget.Short() || time.Since(p.added) > maxHoldIdle:
		p.timer, p.err = nil, p.write(p.buffers())
	default:
		p.timer.Reset(holdCheck)
	}
}

// buffers returns the content of the held pieces.
func (p *pieceWriter) buffers() (buffers [][]byte) {
	for _, piece := range p.held {
		buffers = append(buffers, piece.bytes[:pieceBytes])
	}
	return buffers
}

// write appends pieces to the drive's current segment for long chunks. It then frees the memory of all held
// pieces, so the caller must include all of them in `pieces`.
func (p *pieceWriter) write(pieces [][]byte) error {
	defer p.freeHeld()
	l := &p.disk.long
	defer l.takeTurn()()
	l.depth.enter(nil)
	defer l.depth.leave(time.Now())
	if err := p.disk.writable(); err != nil {
		return err
	}
	out := appender{lane: l}
	defer out.release()
	if err := p.place(&out, pieces); err != nil {
		return err
	}
	if err := out.write(); err != nil {
		return err
	}
	l.turned.Store(new(time.Now()))
	l.syncEarly(p.segments[len(p.segments)-1], &p.syncs)
	return nil
}

// place reserves space for pieces, and adds their positions to the table.
func (p *pieceWriter) place(out *appender, pieces [][]byte) error {
	for _, piece := range pieces {
		r, at, err := out.add(piece)
		if err != nil {
			return err
		}
		p.enter(r.segment, at)
	}
	return nil
}

// enter adds the position of a piece to the table. It also keeps a reference to the piece's segment, which the
// commit will sync.
func (p *pieceWriter) enter(s *segment, at place) {
	if !slices.Contains(p.segments, s) {
		s.users.Add(1)
		p.segments = append(p.segments, s)
	}
	p.table = append(p.table, at)
}

func (p *pieceWriter) freeHeld() {
	for _, piece := range p.held {
		piece.free()
		p.disk.cfg.Budget.Return(pieceBytes)
	}
	p.held = nil
}

// stop keeps the timer from writing any more pieces, and returns the error of an earlier write of held pieces, if
// any.
func (p *pieceWriter) stop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped = true; p.timer != nil {
		p.timer.Stop()
	}
	return p.err
}

// close releases the writer's memory and segments, and frees the space of the pieces in p.table. After a
// successful commit the pieces must be kept, so the caller must first set p.table to nil.
func (p *pieceWriter) close() {
	// an earlier write error no longer matters, because the chunk has either been committed or is being discarded
	_ = p.stop()
	p.freeHeld()
	if p.count > 0 {
		p.disk.long.writers.Add(-1)
	}
	p.syncs.Wait()
	p.disk.punchAll(p.table, pieceUnits)
	for _, s := range p.segments {
		p.disk.release(s)
	}
}
