package erasure

import (
	"context"
	"io"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// Turns limit how many writes run at full speed at the same time. A node has enough memory for far more slow
// uploads than it can process at full speed. If all of them ran at once, Raft and gossip would be starved and time
// out, and every drive would need a write buffer for each upload.
//
// A write therefore needs a turn to begin, to process data that arrives quickly, and to commit. It gives up the
// turn while it waits for its client. It also never waits for memory from the engine's pool while it holds a turn.
// If it did, the writes that hold memory and the writes that hold turns could wait for each other forever.
const (
	// Turns are implemented with a shares.Pool, a weighted semaphore that serves clients fairly. The weight of a
	// turn, called its cost, is an estimate in bytes of the buffers that the drives need for the write. A write
	// with more chunks therefore leaves room for fewer other writes.
	//
	// A turn costs turnPerChunk for each chunk of the write, but at least minTurn in total. newTurn reduces that
	// cost for a write that is too short to fill those buffers. The semaphore's capacity is the size of the memory
	// pool, Config.Memory, but at least minTurns, and at most turnsPerCPU for each CPU.
	turnPerChunk = 512 << 10
	minTurn      = 2 << 20
	turnsPerCPU  = 64 << 20
	minTurns     = 64 << 20

	// clientWait is how long a write may wait for one read from its client before it loses its turn.
	clientWait = 50 * time.Millisecond
	// While other writes are waiting, a turn lasts at most maxTurnTime. If many are waiting, turns are shortened
	// so that every waiting write gets one within about roundTime, which is below the timeouts of common clients.
	maxTurnTime = 4 * time.Second
	roundTime   = 25 * time.Second
)

// newTurns returns the pool of turns for an engine whose memory pool has the given size in bytes.
func newTurns(memory int64) *shares.Pool {
	return shares.New(min(max(memory, minTurns), int64(runtime.GOMAXPROCS(0))*turnsPerCPU))
}

// turn tracks whether one write currently holds a turn. A write that needs no turns has a nil *turn, on which all
// methods except `began` may be called.
type turn struct {
	pool  *shares.Pool
	lease *shares.Lease
	cost  int64
	// copy is true if the write copies data that is stored in this cluster. Such a write has no client to wait
	// for, so it keeps its turn while it reads.
	copy bool
	left int64 // bytes of the body that have not been read; negative if unknown
	done int64 // bytes read during the current turn

	mu    sync.Mutex
	since time.Time // when the current turn began; zero while the write holds none
}

// newTurn returns the turn state for a write of size bytes; size is -1 if it is unknown. The write does not hold a
// turn yet.
func (e *Engine) newTurn(ctx context.Context, s layout.Scheme, size int64) *turn {
	cost := max(int64(s.Total())*turnPerChunk, minTurn)
	if size >= 0 {
		cost = min(cost, max(int64(s.Total())*s.ChunkSize(size), cost/4))
	}
	return &turn{pool: e.turns, lease: e.turns.Lease(shares.WithoutLine(ctx)), cost: cost, left: size}
}

// held reports whether the write may run at full speed.
func (t *turn) held() bool { return t == nil || !t.began().IsZero() }

func (t *turn) began() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.since
}

// take waits for a turn, unless the write already holds one.
func (t *turn) take(ctx context.Context) error {
	if t.held() {
		return nil
	}
	if err := t.lease.Wait(ctx, t.cost, math.MaxInt64); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since, t.done = time.Now(), 0
	return nil
}

// takeLast is like take, but gets the turn in which the write commits. A commit frees memory, so it should not
// wait behind the same client's other writes. The pool keeps a separate queue for each combination of a client and
// a purpose (a shares.Use). All other turns are requested with the purpose shares.General, so takeLast bypasses
// them by switching to a new lease with the purpose shares.Writing.
func (t *turn) takeLast(ctx context.Context) error {
	if !t.held() {
		t.lease = t.pool.LeaseFor(shares.WithoutLine(ctx), shares.Writing)
	}
	return t.take(ctx)
}

// renew is like take, but first gives up the current turn if the turn's time is over and other writes are waiting.
// A write that is nearly finished keeps its turn. Nearly finished means that the rest of the body is no longer
// than what the write has read during the current turn.
func (t *turn) renew(ctx context.Context) error {
	if t == nil {
		return nil
	}
	if waiting := int64(t.pool.Waiting()); waiting > 0 && (t.left < 0 || t.left > t.done) {
		running := max(1, (t.pool.Total()-t.pool.Free())/t.cost)
		if time.Since(t.began()) >= min(maxTurnTime, roundTime*time.Duration(running)/time.Duration(waiting)) {
			t.end()
		}
	}
	return t.take(ctx)
}

// end gives up the turn, if the write holds one.
func (t *turn) end() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		t.since = time.Time{}
		t.lease.Keep(0)
	}
}

// read fills buf from body, and gives up the turn if the client takes longer than clientWait. fast reports whether
// the data arrived within that time, and is always true if t.copy is set.
func (t *turn) read(body io.Reader, buf []byte) (n int, fast bool, err error) {
	began := time.Now()
	if t != nil && !t.copy {
		defer time.AfterFunc(clientWait, t.end).Stop()
	}
	n, err = readFull(body, buf)
	if fast = time.Since(began) < clientWait; t != nil {
		t.left, t.done, fast = t.left-int64(n), t.done+int64(n), fast || t.copy
	}
	return n, fast, err
}

// Writes returns how many writes have called Encoder.Reserve and have not ended.
func (e *Engine) Writes() int { return int(e.open.Load()) }

// TurnStats describes the queue of writes that are waiting for a turn.
func (e *Engine) TurnStats() shares.QueueStats { return e.turns.Stats() }

// CloseQueues makes all current and future waits for memory or for a turn fail.
func (e *Engine) CloseQueues() {
	e.memory.CloseQueue()
	e.turns.CloseQueue()
}
