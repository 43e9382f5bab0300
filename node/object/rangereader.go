package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

const (
	// slowAfter is how long one write to the client may block before the client counts as slow. The node stops
	// reading ahead for a slow client, unless it has plenty of memory.
	slowAfter = 250 * time.Millisecond
	// fastAfterBytes is how many bytes must be sent to a slow client, without any write blocking for slowAfter,
	// before the node reads ahead for that client again. The amount exceeds the size of the socket buffers, so the
	// client must really have read data.
	fastAfterBytes = 8 << 20
)

// Range returns a reader for length bytes of the object, starting at offset. The range must lie within the object.
// Range returns only after the first stripe (the unit of erasure coding) has been read, so the caller can still
// report an error in the response status. The reader returns exactly the requested bytes or an error; it never
// returns io.EOF early.
func (o *Reader) Range(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	return o.openRange(ctx, offset, length, false)
}

// openRange implements Range. `reserved` is true if the read is the source of a server-side copy. The write of
// that copy has already reserved the memory for reading (see erasure.Copy), so the reader reserves none.
func (o *Reader) openRange(ctx context.Context, offset, length int64, reserved bool) (io.ReadCloser, error) {
	o, err := o.withKMSKey(ctx)
	if err != nil {
		return nil, err
	}
	if length == 0 {
		return http.NoBody, nil
	}
	if o.info.Stub != metadata.NoStub {
		return o.stubRange(ctx, offset, length)
	}
	if offset < 0 || offset+length > o.info.Size {
		return nil, fmt.Errorf("%d bytes at offset %d are outside the object", length, offset)
	}
	if err := o.checkRestored(offset, length); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &rangeReader{ctx: ctx, cancel: cancel, object: o, offset: offset, end: offset + length, sent: fastAfterBytes, reserved: reserved}
	r.sse, r.claim = sse.Of(o.info.DataKey), o.claimRange()
	err = r.advance()
	if r.relocate(err) {
		err = r.advance()
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// payload is a stream of object data that is returned without copying.
type payload interface {
	// Next returns the next contiguous bytes, or io.EOF. They stay valid until the next call of Next, even if
	// Close is called in between.
	Next() ([]byte, error)
	Close() error
}

// rangeReader reads a range of an object. It divides the range into pieces, each within one part, and reads them
// in order. Data is read and verified in units called blocks. The memory for the blocks is reserved from a pool
// that all requests of the node share. The reader has two modes:
//
//   - Normally it reads ahead. It reserves enough memory for that, and opens the next piece in the background, so
//     that there is no pause at the end of a part.
//   - In step mode, it reads about one block at a time, and holds memory only for the block that is being sent.
//
// The reader switches to step mode if the client is slow while more than half of the pool is in use. The data that
// was read ahead is then discarded, and is read again when it is needed. A read also starts in step mode if there
// is not enough free memory for reading ahead.
//
// If the chunks of a part disappear during the read, the method relocate (in relocate.go) looks up their new
// location and reports whether to retry.
type rangeReader struct {
	ctx      context.Context // derived from the request's context; canceled by Close
	cancel   context.CancelFunc
	object   *Reader
	reserved bool // see openRange
	sse      sse.Mode
	claim    *inuse.Claim

	mu                 sync.Mutex // held while reading, but released during a write to the client
	offset, end        int64      // the range of the object that has not been returned yet
	memory             *shares.Lease
	begun              bool             // some data has been returned
	stepMode           bool             // see the two modes above
	wide               bool             // the reader fetches and sends larger batches of blocks, because memory is plentiful
	stepReserved       bool             // in step mode, r.memory still suffices to read the next block
	sent               int64            // bytes sent since the client was last slow; initially fastAfterBytes, so a new client counts as fast
	slow               *time.Timer      // calls releaseReadAhead if a write blocks for slowAfter
	run                metadata.PartRun // the records of the next few parts
	pieces             []piece          // pieces that are planned, but not opened yet
	now                payload
	block              []byte      // the rest of a block that Read has partly returned
	blocks             [][]byte    // the blocks being written to the client
	next               chan opened // delivers the prefetched piece; nil if there is none
	cancelPrefetch     context.CancelFunc
	canceledPrefetches sync.WaitGroup

	widest      layout.Scheme // the largest k and the largest m in the schemes of the parts so far
	relocated   bool          // relocate has found that chunks moved during the read
	relocatedAt int64         // r.offset when relocate last allowed a retry
}

type opened struct {
	r   payload
	err error
}

// plan chooses the mode, reserves memory for that mode, and fills r.pieces. When reading ahead, r.pieces covers
// the rest of r.run. In step mode, it covers about one block.
func (r *rangeReader) plan() error {
	if err := r.loadRun(); err != nil {
		return err
	}
	engine, scheme, left := r.object.service.cfg.Engine, r.widest, r.end-r.offset
	if r.reserved {
		r.pieces = r.object.pieces(r.run, r.offset, left)
		return nil
	}
	if r.stepMode && r.stepReserved {
		r.pieces = r.step(left)
		return nil
	}
	r.memory.Release()
	if r.sent >= fastAfterBytes {
		r.memory = engine.TryWideRead(r.ctx, scheme, left)
		if r.wide = r.memory != nil; !r.wide {
			r.memory = engine.TryRead(r.ctx, scheme, left)
		}
		if r.memory != nil {
			r.stepMode, r.pieces = false, r.object.pieces(r.run, r.offset, left)
			return nil
		}
		r.sent = 0
	}
	var err error
	if r.memory, err = engine.ReserveStep(r.ctx, scheme, !r.begun); err != nil {
		return err
	}
	r.stepMode, r.wide, r.stepReserved, r.pieces = true, false, true, r.step(left)
	return nil
}

// loadRun makes r.run include the part at r.offset.
func (r *rangeReader) loadRun() error {
	if r.offset < endOf(r.run) {
		return nil
	}
	long := r.sent >= fastAfterBytes && !r.reserved && r.object.service.cfg.Engine.Ample() // the read will probably be wide
	run, err := r.object.runAt(metadata.PartSelection{Offset: r.offset, Length: r.end - r.offset, Long: long})
	if err != nil {
		return err
	}
	widest := widestIn(run, r.widest)
	r.run, r.widest, r.stepReserved = run, widest, r.stepReserved && widest == r.widest
	return nil
}

// step returns the single piece to read next in step mode. left is the number of bytes remaining in the range.
func (r *rangeReader) step(left int64) []piece {
	p := r.located(r.object.pieces(r.run, r.offset, 1)[0])
	p.length = min(p.step(), left)
	return []piece{p}
}

// step returns how many bytes at the start of p can be read with the minimum amount of memory: the rest of one
// block.
func (p piece) step() int64 {
	if p.part.Sealed() {
		return min(layout.SealedBlock-p.offset%layout.SealedBlock, p.part.Size-p.offset)
	}
	return erasure.StepSize(p.part.Layout.Scheme, p.part.Layout.Size, p.offset)
}

// advance makes the next piece the current one, and starts to prefetch the one after it. It returns io.EOF after
// the last piece.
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
		o.r, o.err = r.object.service.openPieces(r.ctx, r.nextPieces())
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

// nextPieces removes the first piece from r.pieces and returns it, with those that can be read in the same batch.
func (r *rangeReader) nextPieces() []piece {
	run, n := 0, 1
	if r.wide {
		run = erasure.WideRun(r.widest)
	}
	if !r.relocated {
		n = max(1, countBatch(r.pieces, run))
	}
	pieces := r.pieces[:n]
	r.pieces, pieces[0] = r.pieces[n:], r.located(pieces[0])
	pieces[0].run = run
	return pieces
}

func (r *rangeReader) prefetch() {
	if len(r.pieces) == 0 {
		return
	}
	pieces := r.nextPieces()
	next := make(chan opened, 1)
	ctx, cancelPrefetch := context.WithCancel(r.ctx)
	r.next, r.cancelPrefetch = next, cancelPrefetch
	go func() { // r.advance receives the result, or r.drop does if the prefetch is canceled
		piece, err := r.object.service.openPieces(ctx, pieces)
		next <- opened{piece, err}
	}()
}

// take returns the next block, or io.EOF.
func (r *rangeReader) take() ([]byte, error) {
	if err := r.object.service.checkRevoked(r.ctx, r.sse); err != nil { // a download can last for hours, and must end when its key is disabled
		return nil, err
	}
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

// WriteTo writes the blocks to w without copying them.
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
		n, err := r.writeToClient(w, r.batch(w, block))
		total += int64(n)
		if err != nil {
			return total, err
		}
	}
}

// buffersWriter is a writer that accepts several blocks in one call. It may modify the elements of the outer
// slice, but not the bytes.
type buffersWriter interface {
	WriteBuffers(blocks [][]byte) (int, error)
}

// batch returns the blocks for the next write, starting with block. If r.wide is set and w is a buffersWriter, it
// adds the following blocks that are already in memory.
func (r *rangeReader) batch(w io.Writer, block []byte) [][]byte {
	clear(r.blocks) // a shorter batch would keep the rest of the last one alive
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

// held returns the maximum amount of memory that the blocks of one write to the client can keep in use.
func (r *rangeReader) held() int64 {
	if r.wide {
		return erasure.HeldByBatch(r.widest)
	}
	return erasure.HeldByPiece
}

// writeToClient writes blocks to w, with r.mu released. In step mode, and for the last blocks of the range, it
// first returns to the pool all reserved memory that these blocks do not need.
func (r *rangeReader) writeToClient(w io.Writer, blocks [][]byte) (int, error) {
	if r.stepMode || r.offset == r.end {
		r.memory.Keep(r.held())
		r.stepReserved = false
	}
	switch {
	case r.offset == r.end:
	case r.slow == nil:
		r.slow = time.AfterFunc(slowAfter, r.releaseReadAhead)
	default:
		r.slow.Reset(slowAfter)
	}
	r.mu.Unlock()
	n, err := writeBlocks(w, blocks)
	r.mu.Lock()
	if r.slow != nil {
		r.slow.Stop()
	}
	r.sent += int64(n)
	return n, err
}

// releaseReadAhead runs when a write to the client has blocked for slowAfter. Unless the node has plenty of
// memory, it discards the data that was read ahead and keeps memory only for the blocks being written. The next
// call of plan then chooses step mode.
func (r *rangeReader) releaseReadAhead() {
	if !r.mu.TryLock() {
		return // the write has just finished, and writeToClient has locked r.mu again
	}
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return // the reader was closed meanwhile
	}
	if r.object.service.cfg.Engine.Ample() {
		r.slow.Reset(slowAfter)
		return
	}
	r.sent = 0
	if !r.stepMode {
		_ = r.drop() // the data was verified as it was read, so a close error does not matter
		r.memory.Keep(r.held())
		r.run = metadata.PartRun{} // it may be a long one
	}
}

// drop closes the current piece, cancels the prefetch, and clears the planned pieces. The next read calls plan
// again.
func (r *rangeReader) drop() (err error) {
	if r.now != nil {
		err = r.now.Close()
		r.now = nil
	}
	if next := r.next; next != nil {
		r.next = nil
		r.cancelPrefetch()
		r.canceledPrefetches.Go(func() {
			if o := <-next; o.err == nil {
				_ = o.r.Close() // never read, so a close error does not matter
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
	r.canceledPrefetches.Wait()
	r.memory.Release()
	r.claim.Release()
	return err
}
