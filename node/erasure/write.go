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
	"github.com/partstore/partstore/node/shares"
)

// Encoder writes one body. Write may be tried again, with other stores or
// another scheme, as long as Retryable says so. Close ends it. Not safe for
// concurrent use.
type Encoder struct {
	engine *Engine
	room   *shares.Lease
	turn   *turn
	body   io.Reader
	hash   func() digest.Hash
	start  []byte // of the body, kept until a write quorum accepted it
	end    error  // what ended the body; io.EOF if it is whole
	spent  bool   // more than the start was read
}

// NewEncoder returns an Encoder of body, which it does not touch yet.
func (e *Engine) NewEncoder(body io.Reader) *Encoder {
	return &Encoder{engine: e, body: body, hash: func() digest.Hash { return digest.New(false) }}
}

// Within gives the Encoder the memory it was reserved, and returns the Encoder. Without,
// it takes what it likes.
func (enc *Encoder) Within(room *shares.Lease) *Encoder {
	enc.room = room
	return enc
}

// Hash has the digests of the body computed by a fresh Hash each time it is written, instead
// of the MD5 alone, and returns the Encoder.
func (enc *Encoder) Hash(fresh func() digest.Hash) *Encoder {
	enc.hash = fresh
	return enc
}

// Sink says how one Write stores the body.
type Sink struct {
	Scheme layout.Scheme
	Quorum int        // chunks that must be durable; 0: the scheme's write quorum
	Create CreateFunc // called once for every index, in parallel
	Report ReportFunc // may be nil

	// GiveUp, if set, can end the wait for a chunk before Config.Stall. It is asked about chunks
	// that have made no progress since a given time, while another chunk has finished its work.
	GiveUp func(index int, since time.Time) bool
}

// Write reads the body to its end and writes its shards. It returns when every
// chunk has all its shards or was given up, and a write quorum is left; nothing
// is committed yet. Otherwise all chunks are aborted, and the error wraps
// ErrWriteQuorum, the body's error, or the cause of ctx.
//
// The context bounds the chunks' whole life, Commit included.
func (enc *Encoder) Write(ctx context.Context, sink Sink) (*Pending, error) {
	if enc.spent {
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

// write is one run of Encoder.Write, and what follows until the chunks are committed
// or aborted. The caller's goroutine fills batches and computes their parity, another
// one hashes them, and one for each chunk writes them.
type write struct {
	ctx    context.Context // of the one call that made the write
	engine *Engine
	scheme layout.Scheme
	coder  Coder
	chunks *chunkWriters

	memory   batchMemory
	batches  atomic.Int32 // in progress
	unhashed chan *batch
	sums     chan digest.Sums
}

func (enc *Encoder) startWrite(ctx context.Context, sink Sink, coder Coder) *write {
	e, h := enc.engine, enc.hash()
	w := &write{
		ctx: ctx, engine: e, scheme: sink.Scheme, coder: coder,
		memory:   batchMemory{engine: e, lease: enc.room, turn: enc.turn, reserved: shapeOf(sink.Scheme, 1).bytes()},
		chunks:   e.startChunks(ctx, sink),
		unhashed: make(chan *batch, maxBatches(sink.Scheme)),
		sums:     make(chan digest.Sums, 1),
	}
	e.chunks.Go(func() { w.hash(h) })
	return w
}

// copyTo moves the body through the batches of w and returns its length.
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
			read, fast, err := enc.readOn(w, payload[n:])
			if err == nil && fast {
				err = enc.turn.renew(w.ctx)
			}
			if err != nil {
				b.release()
				return size, err
			}
			n, wide = n+read, fast // a slow client would hold more memory, and gain nothing
		}
		whole = enc.end != nil && len(rest) == 0
		size += int64(n)
		if err := w.encode(b, n); err != nil {
			return size, err
		}
	}
	return size, nil
}

// readOn reads behind the start. From then on the body cannot be written again, so
// a write quorum must have taken everything before.
func (enc *Encoder) readOn(w *write, buf []byte) (n int, fast bool, err error) {
	if !enc.spent {
		w.chunks.confirm()
		if err := w.chunks.await(w.ctx, w.chunks.quorumDone); err != nil {
			return 0, false, err
		}
		// See writeMemory. The stripe's parity exists only while it is being written, like a drive's buffer.
		kept := len(enc.start) + (w.scheme.Total()+shapeOf(w.scheme, 1).parity)*layout.BlockSize
		enc.Close()
		enc.room.Return(int64(kept))
	}
	n, fast, enc.end = enc.turn.read(enc.body, buf)
	return n, fast, enc.failure()
}

// encode computes the parity of a batch of n payload bytes and has all of it written.
func (w *write) encode(b *batch, n int) error {
	defer b.release()
	if n == 0 {
		return nil
	}
	b.cut(w.scheme, n)
	b.refs.Add(1)
	w.unhashed <- b
	if w.scheme.Data > 1 { // otherwise the shards are copies already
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

// endBatches says that no batch follows and returns the digests of all payload.
func (w *write) endBatches() digest.Sums {
	close(w.unhashed)
	w.chunks.endBatches()
	return <-w.sums
}

// Pending is a body that is written to a write quorum of chunks and not yet
// committed. It ends with Commit or Abort.
type Pending struct {
	Size int64
	digest.Sums

	write *write
	ended bool
}

// Good has bit i set if chunk i has all its shards.
func (p *Pending) Good() uint32 { return p.write.chunks.done() }

// Commit commits all good chunks in parallel. It returns when all of them are
// durable, or a write quorum is and the rest exceeded the hedge delay. Bit i of
// durable is set if chunk i is durable; it is valid with an error too. The state
// of a good chunk that is not durable is unknown.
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
	p.write.engine.writes.learn(chunks.slowestStep())
	p.Abort()
	return durable, err
}

// Abort drops all chunks. After Commit or Abort it does nothing.
func (p *Pending) Abort() {
	if !p.ended {
		p.ended = true
		p.write.chunks.end()
	}
}

// maxStart is how much of a body's start can be kept.
const maxStart = 512 << 10

// Peek learns whether the body is longer than n bytes, at most 512 KiB. If it
// is not, size is its length and whole is true.
func (enc *Encoder) Peek(n int) (size int, whole bool, err error) {
	if n > maxStart {
		return 0, false, fmt.Errorf("peek %d bytes: at most %d", n, maxStart)
	}
	if err := enc.keep(n + 1); err != nil {
		return 0, false, err
	}
	return min(n, len(enc.start)), len(enc.start) <= n, nil
}

// Retryable reports whether Write can still start over.
func (enc *Encoder) Retryable() bool { return !enc.spent }

// Close gives the buffer of the body's start back. It leaves the body and what
// was written alone.
func (enc *Encoder) Close() {
	enc.spent = true
	enc.engine.putStart(enc.start)
	enc.start = nil
}

// keep extends the start to n bytes, or to the whole body if it is shorter.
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

// failure is what broke the body, if anything did.
func (enc *Encoder) failure() error {
	if enc.end == nil || enc.end == io.EOF {
		return nil
	}
	return fmt.Errorf("read body: %w", enc.end)
}

// readFull fills buf. Unlike io.ReadFull it passes errors on as they are: the
// io.ErrUnexpectedEOF of a body cut short must not look like the end of one.
func readFull(r io.Reader, buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var got int
		got, err = r.Read(buf[n:])
		n += got
	}
	return n, err
}
