package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// chunkWriters are those of one write, of which a write quorum has to come through.
// The write's goroutine hands out the work, waits, and gives up chunks that hold the
// others back.
type chunkWriters struct {
	quorum int
	hedge  time.Duration
	stall  time.Duration
	report ReportFunc
	giveUp func(index int, since time.Time) bool
	wake   chan struct{} // one of them fell idle or failed, or a batch is free

	mu      sync.Mutex // guards what the writers change
	all     []*chunkWriter
	slowest time.Duration // step of a chunk that was not given up
}

// startChunks has every chunk of a write created.
func (e *Engine) startChunks(ctx context.Context, sink Sink) *chunkWriters {
	ws := &chunkWriters{
		quorum: cmp.Or(sink.Quorum, sink.Scheme.WriteQuorum()),
		hedge:  e.writes.late(e.cfg.Hedge),
		stall:  e.cfg.Stall,
		giveUp: sink.GiveUp,
		wake:   make(chan struct{}, 1),
	}
	ws.report = func(i int, err error) {
		if sink.Report != nil && ctx.Err() == nil { // a client that leaves says nothing about the drive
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

// write hands a batch to every good chunk, each with a reference of its own.
func (ws *chunkWriters) write(b *batch) {
	ws.eachGood(func(c *chunkWriter) {
		b.refs.Add(1)
		c.queue <- b
	})
}

// confirm asks for every good chunk whether its store takes it.
func (ws *chunkWriters) confirm() { ws.eachGood(func(c *chunkWriter) { c.queue <- nil }) }

// endBatches says that no batch follows, nor a confirmation.
func (ws *chunkWriters) endBatches() {
	for _, c := range ws.all {
		close(c.queue)
	}
}

// commit has every good chunk committed.
func (ws *chunkWriters) commit() { ws.eachGood(func(c *chunkWriter) { c.commit <- struct{}{} }) }

// eachGood hands a step to every good chunk.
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

// end ends all chunks: those not told to commit abort.
func (ws *chunkWriters) end() {
	for _, c := range ws.all {
		close(c.commit)
		c.cancel()
	}
}

// await returns when ready says so. While it waits it gives up stragglers. It
// fails when too few chunks are left or ctx ends.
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
			// A chunk may have failed since the check above, and what is ready
			// without it may be too few.
			return ws.check()
		}
		if tick == nil {
			tick = time.NewTicker(max(ws.hedge/8, time.Millisecond))
			defer tick.Stop()
		}
		select {
		case <-ws.wake:
		case now := <-tick.C:
			ws.giveUpStragglers(now)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// check reports chunks that were given up since it last looked, and fails if fewer
// than the quorum are left.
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
	if good < ws.quorum {
		causes := []error{ErrWriteQuorum}
		for _, c := range ws.all {
			if c.err != nil {
				causes = append(causes, fmt.Errorf("chunk %d: %w", c.index, c.err))
			}
		}
		err = fmt.Errorf("%d of %d chunks can be written, %d are needed: %w", good, len(ws.all), ws.quorum, errors.Join(causes...))
	}
	ws.mu.Unlock()
	for _, c := range news {
		ws.report(c.index, c.err)
	}
	return err
}

// allDone reports whether every good chunk finished all it was given.
func (ws *chunkWriters) allDone() bool {
	good, idle := ws.count()
	return idle == good
}

// quorumDone reports whether a write quorum finished all it was given.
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

// done has a bit for every good chunk that finished all it was given.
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

func (ws *chunkWriters) slowestStep() time.Duration {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return ws.slowest
}

// giveUpStragglers gives up the chunks that hold the others back. Their goroutines
// are told to stop and may take their time: they keep the batches they are writing,
// and only those.
func (ws *chunkWriters) giveUpStragglers(now time.Time) {
	ws.mu.Lock()
	var left []*batch
	for _, c := range append(ws.hung(), stragglers(ws.all, ws.quorum, ws.hedge, ws.stall, now)...) {
		c.err = fmt.Errorf("%w for %s", ErrSlow, now.Sub(c.last).Round(time.Millisecond))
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

// hung returns the chunks that Sink.GiveUp picks. The caller holds mu.
func (ws *chunkWriters) hung() (out []*chunkWriter) {
	if ws.giveUp == nil || !slices.ContainsFunc(ws.all, func(c *chunkWriter) bool { return c.err == nil && c.idle() }) {
		return nil
	}
	for _, c := range ws.all {
		if c.err == nil && !c.idle() && ws.giveUp(c.index, c.progressed()) {
			out = append(out, c)
		}
	}
	return out
}

// stragglers picks the good chunks to give up. One is late when a quorum of others
// finished all they were given, and since then it made no progress for the hedge
// delay. When everybody is slow nobody is late, until the stall delay.
//
// Streams that share a link drift far apart, so the progress of a chunk on another node is that of
// its peer. Only a peer that is much slower than the others must finish each step in time.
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
		if now.Sub(c.last) < limit || c.queued(now, limit) {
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

// What the chunks' own goroutines say:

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

// fail notes why a chunk cannot be written; the first cause stays.
func (ws *chunkWriters) fail(c *chunkWriter, err error) {
	ws.mu.Lock()
	if c.err == nil {
		c.err = err
	}
	ws.mu.Unlock()
	ws.wakeUp()
}

// finished notes that a chunk is done with so many steps.
func (ws *chunkWriters) finished(c *chunkWriter, steps int) {
	ws.mu.Lock()
	c.done += steps
	now := time.Now()
	if c.err == nil {
		ws.slowest = max(ws.slowest, now.Sub(c.last))
	}
	c.last = now
	idle := c.idle()
	ws.mu.Unlock()
	if idle {
		ws.wakeUp()
	}
}

// wakeUp has await look again. While one call is pending another may be dropped:
// await looks at everything.
func (ws *chunkWriters) wakeUp() {
	select {
	case ws.wake <- struct{}{}:
	default:
	}
}
