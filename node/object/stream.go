package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/shares"
)

const (
	// slowAfter is how long a client takes for a block of its answer before it is
	// slow: then nothing is read ahead for it any more, unless there is ample memory.
	slowAfter = 250 * time.Millisecond
	// quickAgain is how much a slow client has to take without a pause to be quick
	// again: more than the buffers of a connection take at once.
	quickAgain = 8 << 20
)

// Range returns length payload bytes from offset on, 0 <= offset, offset+length <= Size.
// It returns only when the first stripe is in hand, so an error here can still become a
// status. The reader yields exactly those bytes or an error, never a short clean end.
func (o *Reader) Range(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	return o.openRange(ctx, offset, length, false)
}

// openRange is Range. If reserved is set, the caller holds the memory that erasure.Copy asks for.
func (o *Reader) openRange(ctx context.Context, offset, length int64, reserved bool) (io.ReadCloser, error) {
	if length == 0 {
		return http.NoBody, nil
	}
	if o.info.Stub != metadata.NoStub {
		return o.stubRange(ctx, offset, length)
	}
	if !o.holds(offset, length) {
		return nil, fmt.Errorf("%d bytes at offset %d are outside the parts that were opened", length, offset)
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &rangeReader{ctx: ctx, cancel: cancel, object: o, offset: offset, end: offset + length, taken: quickAgain, widest: o.widest, reserved: reserved}
	err := r.advance()
	if r.relocate(err) {
		err = r.advance()
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// payload is a run of payload bytes.
type payload interface {
	// Next returns the bytes that follow, as many as lie together, or io.EOF. They stay
	// as they are until the next call, even if there is a Close before.
	Next() ([]byte, error)
	Close() error
}

// rangeReader reads the pieces of a range one after the other. While one is
// read, the next is being opened, so that a part's end costs no pause.
//
// That is for clients that take what they are given. Once half of the memory is in
// use, one that does not holds the block it is taking and no more, however long: all
// else is read again when it is wanted. So does one that comes when there is little.
type rangeReader struct {
	ctx      context.Context // of the request: bounds every piece
	cancel   context.CancelFunc
	object   *Reader
	reserved bool // see openRange

	mu          sync.Mutex // held by who reads, but while the client takes a block
	offset, end int64      // of the object, not yet handed out
	room        *shares.Lease
	begun       bool        // something was handed out
	steps       bool        // the pieces are the next few bytes alone
	wide        bool        // they are read and sent in batches
	roomy       bool        // and there is memory for the next step
	taken       int64       // bytes since the client was slow
	slow        *time.Timer // calls ease
	pieces      []piece     // not opened yet
	now         payload
	block       []byte      // of now, handed out in part
	blocks      [][]byte    // that the client is taking
	next        chan opened // nil if nothing is being opened
	forget      context.CancelFunc
	forgotten   sync.WaitGroup

	widest      layout.Scheme // of the parts
	relocated   bool          // part records have changed since the object was opened
	relocatedAt int64         // the offset at which that last happened
}

type opened struct {
	r   payload
	err error
}

// plan finds memory for what comes and decides what is read with it: all that is
// left, or a step.
func (r *rangeReader) plan() error {
	engine, scheme, left := r.object.service.cfg.Engine, r.widest, r.end-r.offset
	if r.reserved {
		r.pieces = r.object.pieces(r.offset, left)
		return nil
	}
	if r.steps && r.roomy {
		r.pieces = r.step(left)
		return nil
	}
	r.room.Release()
	if r.taken >= quickAgain {
		r.room = engine.TryWideRead(r.ctx, scheme, left)
		if r.wide = r.room != nil; !r.wide {
			r.room = engine.TryRead(r.ctx, scheme, left)
		}
		if r.room != nil {
			r.steps, r.pieces = false, r.object.pieces(r.offset, left)
			return nil
		}
		r.taken = 0
	}
	var err error
	if r.room, err = engine.ReserveStep(r.ctx, scheme, !r.begun); err != nil {
		return err
	}
	r.steps, r.wide, r.roomy, r.pieces = true, false, true, r.step(left)
	return nil
}

// step is the piece that is read next if it is only a few bytes.
func (r *rangeReader) step(left int64) []piece {
	p := r.located(r.object.pieces(r.offset, 1)[0])
	p.length = min(p.step(), left)
	return []piece{p}
}

// step is how many bytes of a piece can be had with the least memory.
func (p piece) step() int64 {
	if p.part.Sealed() {
		return min(layout.SealedBlock-p.offset%layout.SealedBlock, p.part.Size-p.offset)
	}
	return erasure.StepSize(p.part.Layout.Scheme, p.part.Layout.Size, p.offset)
}

// advance makes the next piece the current one; io.EOF after the last.
func (r *rangeReader) advance() error {
	if r.next == nil && len(r.pieces) == 0 {
		if r.offset == r.end {
			return io.EOF
		}
		if err := r.plan(); err != nil {
			return err
		}
	}
	var o opened
	if r.next == nil {
		o.r, o.err = r.object.service.openPiece(r.ctx, r.nextPiece())
	} else {
		o, r.next = <-r.next, nil
	}
	if o.err != nil {
		return o.err
	}
	r.now = o.r
	r.prefetch()
	return nil
}

// nextPiece removes the first of the pieces that are not opened yet.
func (r *rangeReader) nextPiece() piece {
	p := r.located(r.pieces[0])
	r.pieces = r.pieces[1:]
	if r.wide {
		p.run = erasure.WideRun(r.widest)
	}
	return p
}

func (r *rangeReader) prefetch() {
	if len(r.pieces) == 0 {
		return
	}
	p := r.nextPiece()
	next := make(chan opened, 1)
	ctx, forget := context.WithCancel(r.ctx)
	r.next, r.forget = next, forget
	go func() { // advance waits for it, or Close
		piece, err := r.object.service.openPiece(ctx, p)
		next <- opened{piece, err}
	}()
}

// take returns the next block, or io.EOF.
func (r *rangeReader) take() ([]byte, error) {
	for {
		if r.now == nil {
			if err := r.advance(); r.relocate(err) {
				continue
			} else if err != nil {
				return nil, err
			}
		}
		block, err := r.now.Next()
		if errors.Is(err, io.EOF) {
			err = r.now.Close()
			r.now = nil
			if err == nil {
				continue
			}
		}
		if r.relocate(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		r.begun, r.offset = true, r.offset+int64(len(block))
		return block, nil
	}
}

func (r *rangeReader) Read(b []byte) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.block) == 0 {
		if r.block, err = r.take(); err != nil {
			return 0, err
		}
	}
	n = copy(b, r.block)
	r.block = r.block[n:]
	return n, nil
}

// WriteTo hands each block to w without another copy.
func (r *rangeReader) WriteTo(w io.Writer) (total int64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		block := r.block
		if r.block = nil; len(block) == 0 {
			if block, err = r.take(); errors.Is(err, io.EOF) {
				return total, nil
			} else if err != nil {
				return total, err
			}
		}
		n, err := r.hand(w, r.batch(w, block))
		total += int64(n)
		if err != nil {
			return total, err
		}
	}
}

// buffersWriter takes several blocks at once. It may change the list, but not the blocks.
type buffersWriter interface {
	WriteBuffers(blocks [][]byte) (int, error)
}

// batch returns a block and those that follow it and are in memory already, if w takes them at once.
func (r *rangeReader) batch(w io.Writer, block []byte) [][]byte {
	r.blocks = append(r.blocks[:0], block)
	plain, ok := r.now.(*erasure.Reader)
	if _, takes := w.(buffersWriter); ok && takes && r.wide {
		r.blocks = plain.More(r.blocks)
	}
	for _, b := range r.blocks[1:] {
		r.offset += int64(len(b))
	}
	return r.blocks
}

func writeBlocks(w io.Writer, blocks [][]byte) (int, error) {
	if w, ok := w.(buffersWriter); ok && len(blocks) > 1 {
		return w.WriteBuffers(blocks)
	}
	return w.Write(blocks[0])
}

// held is the most memory behind the blocks that the client is taking.
func (r *rangeReader) held() int64 {
	if r.wide {
		return erasure.HeldByBatch(r.widest)
	}
	return erasure.HeldByPiece
}

// hand gives the client blocks, and what is not needed for that to others.
func (r *rangeReader) hand(w io.Writer, blocks [][]byte) (int, error) {
	if r.steps || r.offset == r.end {
		r.room.Keep(r.held())
		r.roomy = false
	}
	switch {
	case r.offset == r.end:
	case r.slow == nil:
		r.slow = time.AfterFunc(slowAfter, r.ease)
	default:
		r.slow.Reset(slowAfter)
	}
	r.mu.Unlock()
	n, err := writeBlocks(w, blocks)
	r.mu.Lock()
	if r.slow != nil {
		r.slow.Stop()
	}
	r.taken += int64(n)
	return n, err
}

// ease lets go of all but the block that a slow client is taking.
func (r *rangeReader) ease() {
	if !r.mu.TryLock() {
		return // it has taken it
	}
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return // it was closed meanwhile
	}
	if r.object.service.cfg.Engine.Ample() {
		r.slow.Reset(slowAfter)
		return
	}
	r.taken = 0
	if !r.steps {
		_ = r.drop() // what was read is verified; nothing else can be lost
		r.room.Keep(r.held())
	}
}

// drop closes what is open, and forgets what is being opened.
func (r *rangeReader) drop() (err error) {
	if r.now != nil {
		err = r.now.Close()
		r.now = nil
	}
	if next := r.next; next != nil {
		r.next = nil
		r.forget()
		r.forgotten.Go(func() {
			if o := <-next; o.err == nil {
				_ = o.r.Close() // nobody has read it
			}
		})
	}
	r.pieces = nil
	return err
}

func (r *rangeReader) Close() error {
	r.cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slow != nil {
		r.slow.Stop()
	}
	err := r.drop()
	r.forgotten.Wait()
	r.room.Release()
	return err
}
