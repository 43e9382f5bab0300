package erasure

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/shares"
)

// idleChunk is the memory of a chunk's writer that waits for more: its goroutine, and a connection or
// a nearly empty buffer.
const idleChunk = 16 << 10

// Origin says where the body of a write comes from. The zero value is a client.
type Origin struct {
	Memory  int64 // that reading the body takes
	Cluster bool  // all of it is read from this cluster
}

// Copy returns the Origin of length bytes from parts of a scheme. Without a scheme, they are in another store.
func Copy(s layout.Scheme, length int64) Origin {
	return Origin{Memory: readRoom(s, readRun, length), Cluster: s.Data > 0}
}

// Reserve waits until a write of size bytes may begin, -1 if the size is unknown. It takes all the
// memory that the write cannot do without at once. The caller calls release when the write has been
// committed or aborted. The error wraps shares.ErrBusy or is that of ctx.
func (enc *Encoder) Reserve(ctx context.Context, s layout.Scheme, size int64, from Origin) (release func(), err error) {
	e, need := enc.engine, writeMemory(s, size)+from.Memory
	enc.room = e.memory.LeaseFor(ctx, shares.Writing)
	if size < 0 || size > layout.SmallPartSize {
		enc.turn = e.newTurn(ctx, s, size)
		enc.turn.copy = from.Cluster
	}
	e.open.Add(1)
	release = func() {
		e.open.Add(-1)
		enc.room.Release()
		enc.turn.end()
	}
	// The turn comes first, so that the writes that wait for one hold no memory.
	if err = enc.turn.take(ctx); err == nil && !enc.room.Try(need) {
		enc.turn.end()
		if err = enc.room.Queue(ctx, need); err == nil {
			err = enc.turn.take(ctx)
		} else {
			err = fmt.Errorf("reserve bytes of payload_memory: %w", err)
		}
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// writeMemory is for the start of the body, a stripe, and the first block that each chunk's writer keeps.
func writeMemory(s layout.Scheme, size int64) int64 {
	start, first := int64(s.StripeSize()+1), int64(layout.BlockSize)
	if size >= 0 {
		start, first = min(start, size), min(first, s.ChunkSize(size))
	}
	return start + shapeOf(s, 1).bytes() + int64(s.Total())*(first+idleChunk)
}

// ReserveWrite waits for the memory that a write of size bytes needs to go on
// whatever the others do, -1 if the size is unknown. A write must not begin without:
// it gets it by Encoder.Within, and while there is more it takes more. The caller
// releases it. The error wraps shares.ErrBusy or is that of ctx.
func (e *Engine) ReserveWrite(ctx context.Context, s layout.Scheme, size int64) (*shares.Lease, error) {
	return e.reserve(ctx, shares.Writing, writeMemory(s, size))
}

// batchMemory accounts for the batches of one write. One stripe is reserved from the start, and the
// rest is leased while it is in use.
type batchMemory struct {
	engine   *Engine
	lease    *shares.Lease
	turn     *turn
	reserved int64
	flowing  atomic.Bool // the last batch was written quickly

	mu           sync.Mutex
	used, leased int64
}

// take accounts for n more bytes if they are available now.
func (m *batchMemory) take(n int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if more := min(n, m.used+n-m.reserved-m.leased); more > 0 {
		if !m.mayPipeline(more) || !m.lease.Try(more) {
			return false
		}
		m.engine.pipelined.Add(more)
		m.leased += more
	}
	m.used += n
	return true
}

// manyWrites is how many writes keep drives and links busy with one stripe each.
const manyWrites = 24

// mayPipeline reports whether the write may lease n more bytes for further batches. More than a few
// for each processor would gain nothing. Nor would they for many writes that wait for a full link:
// reading in bursts makes TCP open their windows, and the clients then flood this node's link.
func (m *batchMemory) mayPipeline(n int64) bool {
	e := m.engine
	return m.turn.held() && (m.flowing.Load() || e.open.Load() <= manyWrites) && e.pipelined.Load()+n <= max(e.turns.Total()/2, minTurns)
}

// force accounts for n more bytes without leasing them.
func (m *batchMemory) force(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used += n
}

// give ends the use of n bytes.
func (m *batchMemory) give(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used -= n
	if surplus := m.leased - max(0, m.used-m.reserved); surplus > 0 {
		m.leased -= surplus
		m.engine.pipelined.Add(-surplus)
		m.lease.Return(surplus)
	}
}

// ReserveRead waits for the memory that reading length bytes takes at most, of
// parts of a scheme.
func (e *Engine) ReserveRead(ctx context.Context, s layout.Scheme, length int64) (*shares.Lease, error) {
	return e.reserve(ctx, shares.Reading, readRoom(s, readRun, length))
}

// TryRead is ReserveRead for who does not wait; nil if there is not enough now.
func (e *Engine) TryRead(ctx context.Context, s layout.Scheme, length int64) *shares.Lease {
	if l := e.memory.LeaseFor(ctx, shares.Reading); l.Try(readRoom(s, readRun, length)) {
		return l
	}
	return nil
}

// TryWideRead is TryRead for a read that uses WideRun and Reader.More. It returns nil unless memory
// is ample, because a client that stalls then holds HeldByBatch instead of HeldByPiece.
func (e *Engine) TryWideRead(ctx context.Context, s layout.Scheme, length int64) *shares.Lease {
	if l := e.memory.LeaseFor(ctx, shares.Reading); e.Ample() && l.Try(readRoom(s, WideRun(s), length)) {
		return l
	}
	return nil
}

// WideRun is the Source.Run with which the runs of all data chunks together fill one vectored write.
func WideRun(s layout.Scheme) int { return min(max(sendBlocks/max(1, int(s.Data)), readRun), maxRun) }

// HeldByBatch is the most memory behind what Reader.Next and More returned, for parts of a scheme
// or a narrower one that are read with its WideRun.
func HeldByBatch(s layout.Scheme) int64 {
	return int64(min(int(s.Data), sendBlocks)*WideRun(s)) * layout.BlockSize
}

// readRoom is what reading takes. While one part is read the next is being opened,
// hence two readers.
func readRoom(s layout.Scheme, run int, length int64) int64 {
	blocks := min(int64(readRuns*run*s.Total()), length/layout.BlockSize+2)
	return 2 * blocks * layout.BlockSize
}

// StepSize is how many bytes from offset on a part's reader should read at once to
// hold as little as it can: those of one shard.
func StepSize(s layout.Scheme, size, offset int64) int64 {
	stripe := int64(s.StripeSize())
	begin := offset / stripe * stripe
	shard := int64(s.ShardSize(int(min(size-begin, stripe))))
	return min(shard-(offset-begin)%shard, size-offset)
}

// ReserveStep waits for the memory of reading one step, rebuilding it included. Once
// it is there HeldByPiece is enough. A client that has had a part of the response also waits in a
// queue that stands still, because it would have to begin again.
func (e *Engine) ReserveStep(ctx context.Context, s layout.Scheme, first bool) (*shares.Lease, error) {
	if !first {
		ctx = shares.Patient(ctx)
	}
	return e.reserve(ctx, shares.Reading, int64(s.Data+2)*layout.BlockSize)
}

// Ample reports whether there is so much memory that a slow client may be read ahead for.
func (e *Engine) Ample() bool { return e.memory.Ample() }

// HeldByPiece is the memory behind what Reader.Next returned, at most.
const HeldByPiece = readRun * layout.BlockSize

func (e *Engine) reserve(ctx context.Context, use shares.Use, n int64) (*shares.Lease, error) {
	l := e.memory.LeaseFor(ctx, use)
	if err := l.Queue(ctx, n); err != nil {
		return nil, err
	}
	return l, nil
}
