package erasure

import (
	"context"
	"io"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/shares"
)

// A node has memory for far more slow uploads than it can run at full speed. If all of them ran, Raft
// and gossip would time out, and every drive would buffer a piece for each. So a write needs a turn
// to begin, to process data that arrives quickly, and to commit. It needs none while it waits for its
// client. The holder of a turn never waits for memory, so the queue for turns always moves.
const (
	// Turns are measured in bytes that drives buffer: turnPerChunk for each chunk of the write.
	turnPerChunk = 512 << 10
	minTurn      = 2 << 20
	turnsPerCPU  = 64 << 20
	minTurns     = 64 << 20

	// clientWait is how long a write keeps its turn while it reads a batch from its client.
	clientWait = 50 * time.Millisecond
	// While others wait, a turn lasts maxTurnTime. It is shorter if a round would otherwise take more
	// than roundTime, which is below the timeouts of common clients.
	maxTurnTime = 4 * time.Second
	roundTime   = 25 * time.Second
)

// newTurns returns the turns of a node with so much memory for payloads.
func newTurns(memory int64) *shares.Pool {
	return shares.New(min(max(memory, minTurns), int64(runtime.GOMAXPROCS(0))*turnsPerCPU))
}

// turn is the turn of one write, whether it has it or not. A nil turn is that of a write that needs none.
type turn struct {
	pool  *shares.Pool
	lease *shares.Lease
	cost  int64
	copy  bool  // the body comes from this cluster, so reading it is work
	left  int64 // bytes of the body; negative if unknown
	done  int64 // bytes in this turn

	mu    sync.Mutex
	since time.Time // zero while the write does not have it
}

// newTurn returns the turn of a write of size bytes, -1 if the size is unknown.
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

// take waits for the turn, unless the write has it.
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

// takeLast is take for the commit, which frees memory and so does not wait behind the client's other writes.
func (t *turn) takeLast(ctx context.Context) error {
	if !t.held() {
		t.lease = t.pool.LeaseFor(shares.WithoutLine(ctx), shares.Writing)
	}
	return t.take(ctx)
}

// renew is take, but first goes to the end of the queue if the turn is over and the end of the body is not near.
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

// end passes the turn on.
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

// read is readFull, and ends the turn if that waits for the client. It reports whether the client was fast.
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

// TurnStats describes the queue of the writes that wait for a turn.
func (e *Engine) TurnStats() shares.QueueStats { return e.turns.Stats() }

// CloseQueues fails the streams that wait for memory or for a turn, now and later.
func (e *Engine) CloseQueues() {
	e.memory.CloseQueue()
	e.turns.CloseQueue()
}
