package erasure

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// This file calculates how much memory reads and writes need, and reserves it from the engine's pool,
// Config.Memory. A reservation is called a lease. A block is a full-size shard. A write that is not small also
// needs a turn, which is the permission to run at full speed; only a limited number of writes hold a turn at a time
// (see turn.go).

// idleChunk estimates the memory of an idle chunk writer: its goroutine, and either a network connection or a
// nearly empty buffer.
const idleChunk = 16 << 10

// Origin describes where the body of a write comes from. The zero value means an upload from a client.
type Origin struct {
	Memory  int64 // bytes of memory needed to read the body
	Cluster bool  // true if the whole body is read from parts that are stored in this cluster
}

// Copy returns the Origin for a write whose body is a copy of length bytes from parts that are stored with scheme
// s. A zero scheme means that the source is outside this cluster.
func Copy(s layout.Scheme, length int64) Origin {
	return Origin{Memory: readMemory(s, readRun, length), Cluster: s.Data > 0}
}

// Reserve waits until a write of size bytes may begin; size is -1 if it is unknown. It leases the minimum memory
// for the write all at once. Unless size is known and at most layout.SmallPartSize, it also waits for a turn.
//
// The caller must call release when the write has been committed or aborted. The error wraps shares.ErrBusy or
// ctx.Err().
func (enc *Encoder) Reserve(ctx context.Context, s layout.Scheme, size int64, from Origin) (release func(), err error) {
	e, need := enc.engine, writeMemory(s, size)+from.Memory
	enc.lease = e.memory.LeaseFor(ctx, shares.Writing)
	if size < 0 || size > layout.SmallPartSize {
		enc.turn = e.newTurn(ctx, s, size)
		enc.turn.copy = from.Cluster
	}
	e.open.Add(1)
	release = func() {
		e.open.Add(-1)
		enc.lease.Release()
		enc.turn.end()
	}
	// Get the turn first, so that writes that wait for a turn hold no memory. If the memory is not available
	// immediately, give up the turn, wait for the memory, and then wait for a turn again.
	if err = enc.turn.take(ctx); err == nil && !enc.lease.Try(need) {
		enc.turn.end()
		if err = enc.lease.Queue(ctx, need); err == nil {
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

// writeMemory returns the minimum memory of a write. It covers three things: the start of the body, which is kept
// for retries; one stripe with its parity; and, for each chunk, an idle writer and a buffer for the chunk's first
// block.
func writeMemory(s layout.Scheme, size int64) int64 {
	start, first := int64(s.StripeSize()+1), int64(layout.BlockSize)
	if size >= 0 {
		start, first = min(start, size), min(first, s.ChunkSize(size))
	}
	return start + shapeOf(s, 1).bytes() + int64(s.Total())*(first+idleChunk)
}

// batchMemory accounts for the memory of one write's batches (groups of stripes). The memory for one stripe is
// reserved when the write begins. Anything more is added to the lease only while it is in use.
type batchMemory struct {
	engine   *Engine
	lease    *shares.Lease
	turn     *turn
	reserved int64
	// flowing is true if the drives are keeping up: the last batch was written within clientWait (see turn.go)
	// after it was filled.
	flowing atomic.Bool

	mu           sync.Mutex
	used, leased int64
}

// take accounts for n more bytes if they are available now, and reports whether it did.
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

// manyWrites is the number of concurrent writes that keep the drives and the network busy even if each has only
// one stripe in progress.
const manyWrites = 24

// mayPipeline reports whether the write may lease n more bytes to have several batches in progress at once. The
// write must hold a turn. There is also a limit on the total that all writes lease for this purpose, because
// having more than a few batches in progress per CPU does not increase throughput.
//
// mayPipeline also returns false if there are more than manyWrites writes and this write's batches are written
// slowly, as on a saturated network link. If such writes had several batches each, they would read from their
// clients in bursts. The bursts would enlarge the clients' TCP windows, and the clients would then flood this
// node's link.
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

// give records that n bytes are no longer in use. If the lease was enlarged for additional batches, give returns
// the part of that addition that is now unused to the pool.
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

// ReserveRead waits for a lease that covers the peak memory use of reading length bytes from parts with scheme s.
func (e *Engine) ReserveRead(ctx context.Context, s layout.Scheme, length int64) (*shares.Lease, error) {
	return e.reserve(ctx, shares.Reading, readMemory(s, readRun, length))
}

// TryRead is like ReserveRead, but returns nil instead of waiting.
func (e *Engine) TryRead(ctx context.Context, s layout.Scheme, length int64) *shares.Lease {
	if l := e.memory.LeaseFor(ctx, shares.Reading); l.Try(readMemory(s, readRun, length)) {
		return l
	}
	return nil
}

// TryWideRead is like TryRead, but for a wide read. Such a read fetches WideRun blocks of a chunk at a time, and
// uses Reader.More to send many blocks to the client at once. If the client stalls, a wide read holds up to
// HeldByBatch bytes, instead of the smaller HeldByPiece. TryWideRead therefore returns nil unless Ample is true.
func (e *Engine) TryWideRead(ctx context.Context, s layout.Scheme, length int64) *shares.Lease {
	if l := e.memory.LeaseFor(ctx, shares.Reading); e.Ample() && l.Try(readMemory(s, WideRun(s), length)) {
		return l
	}
	return nil
}

// WideRun returns the value of Source.Run for a wide read. Source.Run is the number of blocks that are read from a
// chunk at a time. The value is chosen so that one read from each data chunk yields about sendBlocks blocks in
// total, which is the most that are sent to the client with one system call.
func WideRun(s layout.Scheme) int { return min(max(sendBlocks/max(1, int(s.Data)), readRun), maxRun) }

// HeldByBatch returns the most buffer memory that a wide read keeps in use for the results of one call of
// Reader.Next and the following call of Reader.More. It assumes that Source.Run is WideRun(s). The result is also
// an upper bound for reading a part whose scheme has fewer data shards than s.
func HeldByBatch(s layout.Scheme) int64 {
	return int64(min(int(s.Data), sendBlocks)*WideRun(s)) * layout.BlockSize
}

// readMemory returns the memory needed to read `length` bytes. The argument `run` is the number of blocks that are
// read from a chunk at a time. The result allows for two Readers, because the next part is opened while the
// current one is being read.
func readMemory(s layout.Scheme, run int, length int64) int64 {
	blocks := min(int64(readRuns*run*s.Total()), length/layout.BlockSize+2)
	return 2 * blocks * layout.BlockSize
}

// StepSize returns the number of bytes from offset to the end of the shard that contains that offset, in a part of
// size bytes. Reading only these bytes is called a step. Reading a part step by step needs the least memory.
func StepSize(s layout.Scheme, size, offset int64) int64 {
	stripe := int64(s.StripeSize())
	begin := offset / stripe * stripe
	shard := int64(s.ShardSize(int(min(size-begin, stripe))))
	return min(shard-(offset-begin)%shard, size-offset)
}

// ReserveStep waits for the memory to read one step (see StepSize), including the memory to reconstruct the step
// from other shards. Once the step has been read, the caller can reduce the lease to HeldByPiece.
//
// The argument `first` is true for the first step of a response. Only that step fails when the pool's usual queue
// timeout expires. Later steps wait much longer, because failing them would force the client to start its download
// again.
func (e *Engine) ReserveStep(ctx context.Context, s layout.Scheme, first bool) (*shares.Lease, error) {
	if !first {
		ctx = shares.Patient(ctx)
	}
	return e.reserve(ctx, shares.Reading, int64(s.Data+2)*layout.BlockSize)
}

// Ample reports whether at least half of the memory pool is free. Memory may then be spent on optional uses, such
// as reading ahead for a slow client.
func (e *Engine) Ample() bool { return e.memory.Ample() }

// HeldByPiece is the most memory that one result of Reader.Next keeps in use, with the default Source.Run.
const HeldByPiece = readRun * layout.BlockSize

func (e *Engine) reserve(ctx context.Context, use shares.Use, n int64) (*shares.Lease, error) {
	l := e.memory.LeaseFor(ctx, use)
	if err := l.Queue(ctx, n); err != nil {
		return nil, err
	}
	return l, nil
}
