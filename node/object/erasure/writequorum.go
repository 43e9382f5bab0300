package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// chunkWriters coordinates the chunk writers of one write, of which at least quorum must succeed. Each writer has
// its own goroutine, and executes steps. A step writes a batch (a group of consecutive stripes), confirms that the
// drive accepts the chunk, or commits the chunk. The goroutine that called Encoder.Write queues the steps, waits
// for them, and abandons chunks that hold up the others.
//
// A chunk is "good" until it fails or is abandoned. It is "idle" while it has finished all the steps that were
// queued for it.
type chunkWriters struct {
	quorum int
	floor  int // see Sink.Floor
	needed int // the write fails with fewer good chunks; quorum until lowerToFloor is called
	hedge  time.Duration
	stall  time.Duration
	report ReportFunc
	giveUp func(index int, since time.Time) bool
	busy   func(index int) bool
	wake   chan struct{} // signaled when a chunk becomes idle or fails, or a batch is freed

	mu  sync.Mutex // guards, in each chunkWriter, the field `err` and all later fields
	all []*chunkWriter
}

// startChunks starts one goroutine for each chunk of a write. Each goroutine begins by creating its chunk.
func (e *Engine) startChunks(ctx context.Context, sink Sink) *chunkWriters {
	ws := &chunkWriters{
		quorum: cmp.Or(sink.Quorum, sink.Scheme.WriteQuorum()),
		hedge:  e.writeHedge(),
		stall:  e.cfg.Stall,
		floor:  sink.Floor,
		giveUp: sink.GiveUp,
		busy:   sink.Busy,
		wake:   make(chan struct{}, 1),
	}
	ws.needed = ws.quorum
	ws.report = func(i int, err error) {
		if sink.Report != nil && ctx.Err() == nil { // if the request was cancelled, the error is not the drive's fault
			sink.Report(i, err)
		}
	}
	for i := range sink.Scheme.Total() {
		ctx, cancel := context.WithCancel(ctx)
		c := newChunkWriter(i, sink.Scheme, cancel)
		ws.all = append(ws.all, c)
		e.chunks.Go(func() { c.run(ctx, ws, sink.Create) })
	}
	return ws
}

// lowerToFloor is called when the write can no longer be retried.
func (ws *chunkWriters) lowerToFloor() { ws.needed = cmp.Or(ws.floor, ws.quorum) }

// write queues a batch for every good chunk, and adds a reference to the batch for each.
func (ws *chunkWriters) write(b *batch) {
	ws.eachGood(func(c *chunkWriter) {
		b.refs.Add(1)
		c.queue <- b
	})
}

// confirm queues a step for every good chunk that checks whether its drive accepts the chunk; see Confirmer.
func (ws *chunkWriters) confirm() { ws.eachGood(func(c *chunkWriter) { c.queue <- nil }) }

// endBatches signals that no more batches or confirmations follow.
func (ws *chunkWriters) endBatches() {
	for _, c := range ws.all {
		close(c.queue)
	}
}

// commit tells every good chunk to commit.
func (ws *chunkWriters) commit() { ws.eachGood(func(c *chunkWriter) { c.commit <- struct{}{} }) }

// eachGood calls the callback for every good chunk. The callback must queue one step, which eachGood adds to the
// chunk's count of steps.
func (ws *chunkWriters) eachGood(hand func(*chunkWriter)) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	now := time.Now()
	for _, c := range ws.all {
		if c.err == nil {
			if c.idle() {
				c.last = now
			}
			c.due++
			hand(c)
		}
	}
}

// end stops all chunk writers. Those that were not told to commit abort their chunks.
func (ws *chunkWriters) end() {
	for _, c := range ws.all {
		close(c.commit)
		c.cancel()
	}
}

// await waits until the callback `ready` returns true, and abandons slow chunks while it waits. It fails if fewer
// than ws.needed good chunks remain or ctx is done.
func (ws *chunkWriters) await(ctx context.Context, ready func() bool) error {
	var tick *time.Ticker
	for {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := ws.check(); err != nil {
			return err
		}
		if ready() {
			// Check again. If a chunk failed after the check above, the callback ignores that chunk, and may
			// return true although fewer than ws.needed good chunks remain.
			return ws.check()
		}
		if tick == nil {
			tick = time.NewTicker(max(ws.hedge/8, time.Millisecond))
			defer tick.Stop()
		}
		select {
		case <-ws.wake:
		case now := <-tick.C:
			ws.abandonStragglers(now)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// check calls ws.report for each chunk that has failed or been abandoned since the last check. It returns an error
// if fewer than ws.needed good chunks remain.
func (ws *chunkWriters) check() error {
	ws.mu.Lock()
	good := 0
	var news []*chunkWriter
	for _, c := range ws.all {
		if c.err == nil {
			good++
		} else if !c.reported {
			c.reported = true
			news = append(news, c)
		}
	}
	var err error
	if good < ws.needed {
		causes := []error{ErrWriteQuorum}
		for _, c := range ws.all {
			if c.err != nil {
				causes = append(causes, fmt.Errorf("chunk %d: %w", c.index, c.err))
			}
		}
		err = fmt.Errorf("%d of %d chunks can be written, %d are needed: %w", good, len(ws.all), ws.needed, errors.Join(causes...))
	}
	ws.mu.Unlock()
	for _, c := range news {
		ws.report(c.index, c.err)
	}
	return err
}

// allDone reports whether every good chunk is idle.
func (ws *chunkWriters) allDone() bool {
	good, idle := ws.count()
	return idle == good
}

// quorumDone reports whether at least quorum good chunks are idle.
func (ws *chunkWriters) quorumDone() bool {
	_, idle := ws.count()
	return idle >= ws.quorum
}

func (ws *chunkWriters) count() (good, idle int) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, c := range ws.all {
		if c.err == nil {
			good++
			if c.idle() {
				idle++
			}
		}
	}
	return good, idle
}

// done returns a mask in which bit i is set if chunk i is good and idle.
func (ws *chunkWriters) done() (mask uint32) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for i, c := range ws.all {
		if c.err == nil && c.idle() {
			mask |= 1 << i
		}
	}
	return mask
}

// longestSteps returns the longest step of the median chunk, and that of the slowest chunk.
func (ws *chunkWriters) longestSteps() (median, slowest time.Duration) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	steps := make([]time.Duration, 0, layout.MaxShards)
	for _, c := range ws.all {
		steps = append(steps, c.longest)
	}
	slices.Sort(steps)
	return steps[(len(steps)-1)/2], steps[len(steps)-1]
}

// abandonStragglers abandons the chunks that hold up the others. It cancels their goroutines without waiting for
// them, and releases their queued batches. Each goroutine keeps only the batches that it is currently writing.
func (ws *chunkWriters) abandonStragglers(now time.Time) {
	ws.mu.Lock()
	ws.excuseBusy(now)
	var left []*batch
	for _, c := range append(ws.hung(), stragglers(ws.all, ws.quorum, ws.hedge, ws.stall, now)...) {
		c.err = fmt.Errorf("%w for %s", ErrSlow, now.Sub(c.last).Round(time.Millisecond))
		if c.link.Progress().Blocked {
			c.err = fmt.Errorf("%w: %w", c.err, links.ErrBlocked)
		}
		c.cancel()
		for len(c.queue) > 0 {
			select {
			case b, open := <-c.queue:
				if open && b != nil {
					left = append(left, b)
				}
			default:
			}
		}
	}
	ws.mu.Unlock()
	for _, b := range left {
		b.release()
	}
}

// excuseBusy restarts the timeouts of the chunks that wait for a busy drive. The caller must hold ws.mu.
func (ws *chunkWriters) excuseBusy(now time.Time) {
	if ws.busy == nil {
		return
	}
	for _, c := range ws.all {
		if c.err == nil && !c.idle() && now.Sub(c.last) < links.MaxBusyWait && ws.busy(c.index) {
			c.excused = now
		}
	}
}

// hung returns the unfinished chunks that the network does not reach, or for which ws.giveUp, an optional callback
// of the write's caller, returns true. It returns none unless at least one good chunk is idle, and ws.floor good
// chunks would remain. The caller of hung must hold ws.mu.
func (ws *chunkWriters) hung() (out []*chunkWriter) {
	if ws.giveUp == nil || !slices.ContainsFunc(ws.all, func(c *chunkWriter) bool { return c.err == nil && c.idle() }) {
		return nil
	}
	remaining := 0
	for _, c := range ws.all {
		switch {
		case c.err != nil:
		case !c.idle() && ws.hangs(c):
			out = append(out, c)
		default:
			remaining++
		}
	}
	if remaining < ws.floor {
		return nil
	}
	return out
}

func (ws *chunkWriters) hangs(c *chunkWriter) bool {
	p := c.link.Progress()
	return p.Blocked || ws.giveUp(c.index, links.Latest(c.progressed(), links.Latest(p.Own, p.Drive)))
}

// stragglers returns the good chunks that are too slow and should be abandoned. How long a chunk may go without
// progress depends on whether the write needs it:
//
//   - If less than a quorum of chunks is idle, the write cannot succeed without some of the unfinished chunks. The
//     limit is `stall`, a long timeout.
//   - If at least a quorum of chunks is idle, the write can do without the others. The limit is `hedge`, a short
//     timeout. No chunk is abandoned until a quorum has been idle for that long.
//
// Chunks that share a network link can advance at very different speeds. For a chunk on another node, other
// activity of the same drive or node therefore also counts as progress, within limits (see links.Progress.Alive).
// There is one exception, in the second case above: if a node is much slower than the others, its chunks must
// finish each step within the short timeout.
func stragglers(all []*chunkWriter, quorum int, hedge, stall time.Duration, now time.Time) []*chunkWriter {
	var idleSince []time.Time
	for _, c := range all {
		if c.err == nil && c.idle() {
			idleSince = append(idleSince, c.last)
		}
	}
	slices.SortFunc(idleSince, time.Time.Compare)
	limit, spare := stall, len(idleSince) >= quorum
	if spare {
		if limit = hedge; now.Sub(idleSince[quorum-1]) < hedge {
			return nil
		}
	}
	late := func(c *chunkWriter) bool {
		if now.Sub(links.Latest(c.last, c.excused)) < limit || c.queued(now, limit) {
			return false
		}
		p := c.link.Progress()
		return now.Sub(p.Alive) >= limit || spare && p.Slow
	}
	var out []*chunkWriter
	for _, c := range all {
		if c.err == nil && !c.idle() && late(c) {
			out = append(out, c)
		}
	}
	return out
}

// The methods `created`, `good`, `fail` and `finished` are called by the goroutines of the chunks.

func (ws *chunkWriters) created(c *chunkWriter, w ShardWriter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	c.drive, _ = w.(queuedWriter)
}

func (ws *chunkWriters) good(c *chunkWriter) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return c.err == nil
}

// fail records why a chunk cannot be written. Only the first error is kept.
func (ws *chunkWriters) fail(c *chunkWriter, err error) {
	ws.mu.Lock()
	if c.err == nil {
		c.err = err
	}
	ws.mu.Unlock()
	ws.wakeUp()
}

// finished records that a chunk has finished the given number of steps.
func (ws *chunkWriters) finished(c *chunkWriter, steps int) {
	ws.mu.Lock()
	c.done += steps
	now := time.Now()
	if c.err == nil {
		c.longest = max(c.longest, now.Sub(c.last))
	}
	c.last = now
	idle := c.idle()
	ws.mu.Unlock()
	if idle {
		ws.wakeUp()
	}
}

// wakeUp makes await check its conditions again. If a signal is already pending, another is unnecessary, because
// await checks all chunks each time.
func (ws *chunkWriters) wakeUp() {
	select {
	case ws.wake <- struct{}{}:
	default:
	}
}
