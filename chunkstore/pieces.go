package chunkstore

import (
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// Budget lends memory that makes writes faster, but that they can do without.
type Budget interface {
	// Borrow takes n bytes if they can be spared now.
	Borrow(n int64) bool
	// Return gives n bytes back.
	Return(n int64)
	// Short reports whether borrowed memory is needed elsewhere.
	Short() bool
}

const (
	// maxCollected is how many pieces of a chunk are written together. A seek then takes about a
	// sixth of the time for reading them.
	maxCollected = 16
	// holdCheck is how often a writer that holds pieces checks whether it may keep them.
	holdCheck = 100 * time.Millisecond
	// maxHoldIdle is how long pieces are held for a client that sends no further one.
	maxHoldIdle = 5 * time.Second
)

// pieceWriter writes the full pieces of one chunk. While other chunks are being written to a slow
// drive, it collects pieces and appends them together. Otherwise the chunks would be interleaved,
// and every later read would seek after each piece.
type pieceWriter struct {
	disk  *Disk
	count int            // of all pieces so far
	syncs sync.WaitGroup // of the segments, before the commit

	mu       sync.Mutex // guards the rest until stop
	held     []*staging // not written yet; borrowed from the budget
	added    time.Time  // the last of them
	timer    *time.Timer
	stopped  bool
	table    []place    // of the written pieces
	segments []*segment // in use for them
	err      error      // of a write by the timer
}

// add takes a full piece, and returns the buffer for the next one.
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

// addWritten takes a piece that is on the drive already.
func (p *pieceWriter) addWritten(s *segment, at place) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && len(p.held) > 0 { // they precede it in the table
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

// checkHeld writes the held pieces if their memory is needed, or the client has stalled.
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

// write appends pieces to the long lane, and frees the held ones, which must be among them.
func (p *pieceWriter) write(pieces [][]byte) error {
	defer p.freeHeld()
	l := &p.disk.long
	defer l.takeTurn()()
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
	l.syncEarly(p.segments[len(p.segments)-1], &p.syncs)
	return nil
}

// place reserves space for pieces, and enters them in the table.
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

// enter adds a piece to the table, and has the commit sync its segment.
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

// stop ends writes by the timer, and returns the error of one.
func (p *pieceWriter) stop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped = true; p.timer != nil {
		p.timer.Stop()
	}
	return p.err
}

// close frees the pieces that no committed record has taken over.
func (p *pieceWriter) close() {
	_ = p.stop() // the pieces are no longer needed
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
