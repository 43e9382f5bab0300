package erasure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Source describes how to read the chunks of one part.
type Source struct {
	Scheme layout.Scheme
	Size   int64 // payload bytes of the part
	Open   OpenFunc
	Report ReportFunc // may be nil

	// Last has bit i set if chunk i should be tried only when the other chunks are not enough, because it was not
	// durable when the part was committed, or its drive appears to be down.
	Last uint32

	// Prefer ranks the chunks that are not in Last.
	Prefer Preference

	// Run is how many consecutive blocks (shards) of a chunk are read at a time; such a group of blocks is called
	// a run. Set Run to 0 for the default, or to the result of WideRun for fewer, larger reads.
	Run int
}

// Reader reads a byte range of one part, one stripe at a time. It reads each chunk through a stream, a goroutine
// that reads ahead, and reconstructs missing shards. It is not safe for concurrent use.
type Reader struct {
	ctx    context.Context
	cancel context.CancelFunc
	engine *Engine
	coder  Coder
	src    Source
	wake   chan struct{} // signaled when a stream has delivered blocks

	offset, end int64 // the range of payload bytes that has not been fetched yet
	last        int64 // the stripe that holds the last byte of the range
	rebuilt     int   // index of the chunk that Engine.Rebuild is computing with this Reader, or -1 for an ordinary read

	streams []*stream // by chunk index; nil for a chunk that is not being read
	lost    []int64   // by chunk index, the stripe at which the chunk last failed, or -1
	causes  []error   // by chunk index, the error of that failure

	reviewed       time.Time // when Reader.review last considered replacing slow streams
	reviewedStripe int64

	held   []*buffer // by chunk index, the buffers that hold the shards of the current stripe
	shards [][]byte  // by chunk index, those shards; nil if missing
	pieces [][]byte  // payload of the current stripe that has not been returned yet, one slice per shard
	first  int       // index of the shard that holds pieces[0]
	out    []*buffer // buffers that hold the latest results of Next and More
	err    error     // the first error, which all later calls return
}

// Open returns a Reader for length payload bytes starting at offset. It waits until the first stripe of the range
// has been read. The Reader returns exactly the requested bytes or an error.
//
// The Reader fetches only the blocks that the range needs. It reads parity only in place of a data chunk that is
// missing, damaged, slow or more expensive to fetch. If too few chunks can be read, the error wraps
// ErrTooFewShards and the errors of the chunks. If ctx ends, the error is context.Cause(ctx).
func (e *Engine) Open(ctx context.Context, src Source, offset, length int64) (*Reader, error) {
	r, err := e.newReader(ctx, src, offset, length)
	if err != nil || length == 0 {
		return r, err
	}
	r.openData()
	if err := r.advance(); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (e *Engine) newReader(ctx context.Context, src Source, offset, length int64) (*Reader, error) {
	if offset < 0 || length < 0 || offset > src.Size-length {
		return nil, fmt.Errorf("range of %d bytes from %d of a part of %d bytes", length, offset, src.Size)
	}
	coder, err := e.coder(src.Scheme)
	if err != nil {
		return nil, err
	}
	if src.Report == nil {
		src.Report = func(int, error) {}
	}
	src.Run = min(max(src.Run, readRun), maxRun)
	total := src.Scheme.Total()
	r := &Reader{
		engine: e, coder: coder, src: src, wake: make(chan struct{}, 1),
		offset: offset, end: offset + length,
		last:     (offset + length - 1) / int64(src.Scheme.StripeSize()),
		rebuilt:  -1,
		reviewed: time.Now(), reviewedStripe: offset / int64(src.Scheme.StripeSize()),
		streams: make([]*stream, total),
		lost:    make([]int64, total),
		causes:  make([]error, total),
		held:    make([]*buffer, total),
		shards:  make([][]byte, total),
	}
	for i := range r.lost {
		r.lost[i] = -1
	}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r, nil
}

// Next returns the next contiguous slice of the payload, at most one shard, or io.EOF at the end. The slice stays
// valid until the next call of Next or Read, even if the Reader is closed.
func (r *Reader) Next() ([]byte, error) {
	for _, b := range r.out {
		b.release()
	}
	clear(r.out)
	r.out = r.out[:0]
	if len(r.pieces) == 0 {
		if err := r.advance(); err != nil {
			return nil, err
		}
	}
	return r.handOut(), nil
}

// More appends to dst the payload that follows the result of Next and has already been fetched, so that the caller
// can send all of it with one system call. The slices stay valid for as long as the result of Next.
func (r *Reader) More(dst [][]byte) [][]byte {
	// If advance fails, it saves the error, and the next call of Next returns it.
	for len(r.out) < sendBlocks && (len(r.pieces) > 0 || r.stripeInRuns() && r.advance() == nil) {
		dst = append(dst, r.handOut())
	}
	return dst
}

// stripeInRuns reports whether the next stripe can be returned from the runs that the Reader has already begun to
// use. That requires the stream of every data chunk to have its shard of the stripe in its current run. Later runs
// do not count even if they have arrived, because holding their buffers too would keep the streams from reading
// ahead.
func (r *Reader) stripeInRuns() bool {
	stripe := r.offset / int64(r.src.Scheme.StripeSize())
	return !slices.ContainsFunc(r.streams[:r.src.Scheme.Data], func(s *stream) bool {
		return s == nil || s.next != stripe || len(s.now.shards) == 0
	})
}

// handOut removes and returns r.pieces[0], and moves its buffer to r.out so that the data stays valid.
func (r *Reader) handOut() []byte {
	piece := r.pieces[0]
	r.out, r.held[r.first] = append(r.out, r.held[r.first]), nil
	r.nextPiece()
	return piece
}

// nextPiece removes r.pieces[0].
func (r *Reader) nextPiece() { r.pieces, r.first = r.pieces[1:], r.first+1 }

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (n int, err error) {
	for n < len(p) {
		if len(r.pieces) == 0 {
			// Return what is available instead of waiting. The streams read ahead in the background.
			if n > 0 {
				return n, nil
			}
			if err := r.advance(); err != nil {
				return 0, err
			}
		}
		got := copy(p[n:], r.pieces[0])
		n += got
		if r.pieces[0] = r.pieces[0][got:]; len(r.pieces[0]) == 0 {
			r.nextPiece()
		}
	}
	return n, nil
}

// WriteTo implements io.WriterTo. Unlike Read, it does not copy the payload.
func (r *Reader) WriteTo(w io.Writer) (written int64, err error) {
	for {
		piece, err := r.Next()
		if err == io.EOF {
			return written, nil
		}
		if err != nil {
			return written, err
		}
		n, err := w.Write(piece)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
}

// advance fetches the next stripe and puts its payload in r.pieces. It returns io.EOF after the last stripe.
func (r *Reader) advance() error {
	w, err := r.next()
	if err != nil {
		return err
	}
	r.first = w.lowest
	for i, b := range r.held {
		if i < w.lowest || i > w.highest { // this shard was needed only to reconstruct others
			b.release()
			r.held[i] = nil
			continue
		}
		base := i * w.shard
		piece := r.shards[i][max(w.from-base, 0):min(w.to-base, w.shard)]
		r.pieces = append(r.pieces, piece)
	}
	return nil
}

// next fetches the needed shards of the next stripe. It returns io.EOF after the last stripe.
func (r *Reader) next() (window, error) {
	if r.err != nil {
		return window{}, r.err
	}
	r.releaseStripe()
	if r.offset == r.end {
		return window{}, io.EOF
	}
	w := r.windowAt(r.offset)
	if r.err = r.gather(w); r.err != nil {
		return window{}, r.err
	}
	r.offset += int64(w.to - w.from)
	return w, nil
}

// window is the portion of one stripe that the requested range covers.
type window struct {
	stripe   int64
	shard    int // length of the stripe's shards
	from, to int // the needed payload bytes, as offsets within the stripe
	// lowest and highest are the first and last shard that hold those bytes. In Engine.Rebuild, both are the shard
	// that is being computed.
	lowest, highest int
}

// windowAt returns the window that starts at offset, and ends with the stripe or with the requested range.
func (r *Reader) windowAt(offset int64) window {
	size := int64(r.src.Scheme.StripeSize())
	w := window{stripe: offset / size}
	w.shard = r.shardSize(w.stripe)
	w.from = int(offset % size)
	w.to = int(min(r.end-w.stripe*size, size))
	w.lowest, w.highest = w.from/w.shard, (w.to-1)/w.shard
	if r.rebuilt >= 0 {
		w.lowest, w.highest = r.rebuilt, r.rebuilt
	}
	return w
}

// shardSize returns the length of the shards of stripe s.
func (r *Reader) shardSize(s int64) int {
	size := int64(r.src.Scheme.StripeSize())
	return r.src.Scheme.ShardSize(int(min(r.src.Size-s*size, size)))
}

func (r *Reader) wakeUp() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// releaseStripe releases the buffers of the current stripe.
func (r *Reader) releaseStripe() {
	r.pieces = r.pieces[:0]
	for i, b := range r.held {
		b.release()
		r.held[i], r.shards[i] = nil, nil
	}
}

// Close stops reading. It may be called before the end of the range, and more than once. The buffers behind the
// last results of Next and More are not reused, so those results stay valid.
func (r *Reader) Close() error {
	r.cancel()
	for i, s := range r.streams {
		if s != nil {
			s.stop()
			r.streams[i] = nil
		}
	}
	r.releaseStripe()
	if r.err == nil {
		r.err = errors.New("reader is closed")
	}
	return nil
}
