package erasure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// Encoder erasure-codes one request body and writes it as chunks. It keeps the start of the body in memory. If
// Write fails before it has read beyond that start, Retryable returns true, and Write may be called again with
// other drives or another scheme. Call Close when done. An Encoder is not safe for concurrent use.
type Encoder struct {
	engine         *Engine
	lease          *shares.Lease
	turn           *turn
	body           io.Reader
	hash           func() digest.Hash
	start          []byte // the first bytes of the body, kept for a retry until a write quorum has accepted them
	end            error  // the error that ended the body: io.EOF if it is complete, nil if there is more to read
	startDiscarded bool   // the bytes in the field `start` have been discarded, so Write cannot be retried
}

// NewEncoder returns an Encoder for body. It does not read from body yet.
func (e *Engine) NewEncoder(body io.Reader) *Encoder {
	return &Encoder{engine: e, body: body, hash: func() digest.Hash { return digest.New(false) }}
}

// Hash sets the function that creates the hash of the body, and returns the Encoder. Each call of Write uses a new
// hash. By default, only the MD5 is computed.
func (enc *Encoder) Hash(fresh func() digest.Hash) *Encoder {
	enc.hash = fresh
	return enc
}

// Sink tells Write where and how to store the body.
type Sink struct {
	Scheme layout.Scheme
	Quorum int        // number of chunks that must be durable, the write quorum; 0 means Scheme.WriteQuorum
	Create CreateFunc // called once for each chunk index, concurrently
	Report ReportFunc // called for each chunk that fails or is abandoned; may be nil

	// Floor, if set, lets a write that can no longer be retried continue below Quorum, while at least Floor chunks
	// remain. Only chunks that fail or hang take a write below Quorum; slow ones are waited for. The caller must
	// compare the result of Pending.Commit with Quorum.
	Floor int

	// A write that cannot succeed without a chunk normally waits for that chunk for a long time, Config.Stall.
	// GiveUp, if set, can end the wait sooner. It is called periodically for each chunk that still has queued
	// work, with the time of that chunk's last progress, but only while some other chunk has finished all its
	// queued work. If GiveUp returns true, the chunk is abandoned, unless fewer than Floor would remain.
	GiveUp func(index int, since time.Time) bool

	// Busy, if set, reports whether the drive of a chunk is saturated but working. Such a chunk is waited for, even if the
	// write could do without it, because healing it later would only add to the load.
	Busy func(index int) bool
}

// Write reads the body to its end and writes its shards, but does not commit the chunks. A chunk that fails or is
// too slow is abandoned. Write succeeds when all remaining chunks have received all their shards, and there are at
// least Sink.Quorum (or Sink.Floor) of them. Otherwise it aborts all chunks, and the error wraps ErrWriteQuorum,
// the error from reading the body, or context.Cause(ctx).
//
// The context applies to the whole lifetime of the chunk writers, including Pending.Commit.
func (enc *Encoder) Write(ctx context.Context, sink Sink) (*Pending, error) {
	if enc.startDiscarded {
		return nil, errors.New("write: the body has already been read")
	}
	coder, err := enc.engine.coder(sink.Scheme)
	if err != nil {
		return nil, err
	}
	if err := enc.keep(sink.Scheme.StripeSize() + 1); err != nil {
		return nil, err
	}
	if err := enc.turn.take(ctx); err != nil {
		return nil, err
	}
	w := enc.startWrite(ctx, sink, coder)
	size, err := enc.copyTo(w)
	sums := w.endBatches()
	if err == nil {
		err = w.chunks.await(ctx, w.chunks.allDone)
	}
	p := &Pending{Size: size, Sums: sums, write: w}
	if err != nil {
		p.Abort()
		return nil, err
	}
	return p, nil
}

// write is the state of one call of Encoder.Write, which lasts until the chunks are committed or aborted. The body
// passes through it in batches of one or more stripes. The caller's goroutine fills the batches and computes their
// parity, a second goroutine hashes them, and one goroutine for each chunk writes them.
type write struct {
	ctx    context.Context // the context that was passed to Encoder.Write
	engine *Engine
	scheme layout.Scheme
	coder  Coder
	chunks *chunkWriters

	memory   batchMemory
	batches  atomic.Int32 // number of batches in progress
	unhashed chan *batch
	sums     chan digest.Sums
}

func (enc *Encoder) startWrite(ctx context.Context, sink Sink, coder Coder) *write {
	e, h := enc.engine, enc.hash()
	w := &write{
		ctx: ctx, engine: e, scheme: sink.Scheme, coder: coder,
		memory:   batchMemory{engine: e, lease: enc.lease, turn: enc.turn, reserved: shapeOf(sink.Scheme, 1).bytes()},
		chunks:   e.startChunks(ctx, sink),
		unhashed: make(chan *batch, maxBatches(sink.Scheme)),
		sums:     make(chan digest.Sums, 1),
	}
	e.chunks.Go(func() { w.hash(h) })
	return w
}

// copyTo reads the body into batches, encodes them and queues them for writing. It returns the length of the body.
func (enc *Encoder) copyTo(w *write) (size int64, err error) {
	rest := enc.start
	for whole, wide := false, false; !whole; {
		b, err := w.newBatch(wide)
		if err != nil {
			return size, err
		}
		payload := b.buf[:b.stripes*w.scheme.StripeSize()]
		n := copy(payload, rest)
		rest = rest[n:]
		if n < len(payload) && enc.end == nil {
			read, fast, err := enc.readAfterStart(w, payload[n:])
			if err == nil && fast {
				err = enc.turn.renew(w.ctx)
			}
			if err != nil {
				b.release()
				return size, err
			}
			// If the data arrived quickly, set `wide` to ask for several stripes in the next batch. For a slow
			// client, such a batch would hold more memory without making the write faster.
			n, wide = n+read, fast
		}
		whole = enc.end != nil && len(rest) == 0
		size += int64(n)
		if err := w.encode(b, n); err != nil {
			return size, err
		}
	}
	return size, nil
}

// readAfterStart reads bytes of the body that follow enc.start into buf. fast reports whether they arrived
// quickly. These bytes are not kept, so the write cannot be retried once any have been read. The first call
// therefore waits until a write quorum of drives has accepted all earlier data.
func (enc *Encoder) readAfterStart(w *write, buf []byte) (n int, fast bool, err error) {
	if !enc.startDiscarded {
		w.chunks.confirm()
		if err := w.chunks.await(w.ctx, w.chunks.quorumDone); err != nil {
			return 0, false, err
		}
		// Return the memory that was reserved only for the beginning of the write (see writeMemory): the start of
		// the body, the first shard of each chunk, and the parity of one stripe. From now on, parity and drive
		// buffers exist only briefly, while a batch is being written, so they need no reservation.
		kept := len(enc.start) + (w.scheme.Total()+shapeOf(w.scheme, 1).parity)*layout.BlockSize
		enc.Close()
		w.chunks.lowerToFloor()
		enc.lease.Return(int64(kept))
	}
	n, fast, enc.end = enc.turn.read(enc.body, buf)
	return n, fast, enc.failure()
}

// encode computes the parity of a batch of n payload bytes, and queues the batch for hashing and writing. It
// releases the caller's reference to b.
func (w *write) encode(b *batch, n int) error {
	defer b.release()
	if n == 0 {
		return nil
	}
	b.cut(w.scheme, n)
	b.refs.Add(1)
	w.unhashed <- b
	if w.scheme.Data > 1 { // with one data shard, each parity shard equals the data shard, and b.cut has already set them
		for stripe := range slices.Chunk(b.shards, w.scheme.Total()) {
			if err := w.coder.Encode(stripe); err != nil {
				return err
			}
		}
	}
	w.chunks.write(b)
	return nil
}

func (w *write) hash(h digest.Hash) {
	for b := range w.unhashed {
		h.Add(b.buf[:b.n])
		b.release()
	}
	w.sums <- h.Sums()
}

// endBatches signals that no more batches follow, and waits for the digests of the payload.
func (w *write) endBatches() digest.Sums {
	close(w.unhashed)
	w.chunks.endBatches()
	return <-w.sums
}

// Pending is a body that has been written to enough chunks (see Encoder.Write), but is not committed yet. The
// caller must call Commit or Abort.
type Pending struct {
	Size int64
	digest.Sums

	write *write
	ended bool
}

// Commit commits, in parallel, the chunks that Good reports. It returns when all of them are durable. Once a write
// quorum is durable, it waits for the others only briefly (see Config.Hedge).
//
// Bit i of durable is set if chunk i is durable, even if Commit also returns an error. A chunk that Good reported
// but that is not in durable may or may not exist on its drive.
func (p *Pending) Commit() (durable uint32, err error) {
	if p.ended {
		return 0, errors.New("commit: the write has ended")
	}
	if err := p.write.memory.turn.takeLast(p.write.ctx); err != nil {
		p.Abort()
		return 0, err
	}
	chunks := p.write.chunks
	chunks.commit()
	err = chunks.await(p.write.ctx, chunks.allDone)
	durable = chunks.done()
	median, slowest := chunks.longestSteps()
	p.write.engine.writes.learn(slowest)
	p.write.engine.medianWrites.learn(median)
	p.Abort()
	return durable, err
}

// Abort discards all chunks. After Commit or Abort it does nothing.
func (p *Pending) Abort() {
	if !p.ended {
		p.ended = true
		p.write.chunks.end()
	}
}

// maxStart is the largest argument of Peek.
const maxStart = 512 << 10

// Peek reads ahead to find out whether the body is longer than n bytes. n must be at most 512 KiB. If the body is
// not longer, size is its length and whole is true. The bytes are kept for Write.
func (enc *Encoder) Peek(n int) (size int, whole bool, err error) {
	if n > maxStart {
		return 0, false, fmt.Errorf("peek %d bytes: at most %d", n, maxStart)
	}
	if err := enc.keep(n + 1); err != nil {
		return 0, false, err
	}
	return min(n, len(enc.start)), len(enc.start) <= n, nil
}

// Retryable reports whether Write can be called again, because the Encoder still has all the bytes that it has
// read.
func (enc *Encoder) Retryable() bool { return !enc.startDiscarded }

// Close releases the buffer that holds the start of the body. It does not close the body or affect chunks that
// were written.
func (enc *Encoder) Close() {
	enc.startDiscarded = true
	enc.engine.putStart(enc.start)
	enc.start = nil
}

// keep reads from the body until enc.start has n bytes or the body ends.
func (enc *Encoder) keep(n int) error {
	if have := len(enc.start); enc.end == nil && have < n {
		grown := enc.engine.getStart(n)
		copy(grown, enc.start)
		enc.engine.putStart(enc.start)
		got, _, err := enc.turn.read(enc.body, grown[have:])
		enc.start, enc.end = grown[:have+got], err
	}
	return enc.failure()
}

// failure returns the error from reading the body, or nil if there was none other than io.EOF.
func (enc *Encoder) failure() error {
	if enc.end == nil || enc.end == io.EOF {
		return nil
	}
	return fmt.Errorf("read body: %w", enc.end)
}

// readFull reads from r until buf is full or r returns an error. Unlike io.ReadFull, it never turns io.EOF into
// io.ErrUnexpectedEOF. The caller can therefore tell a complete body that is too short to fill buf (io.EOF) from a
// body that r itself reports as truncated (io.ErrUnexpectedEOF).
func readFull(r io.Reader, buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var got int
		got, err = r.Read(buf[n:])
		n += got
	}
	return n, err
}
