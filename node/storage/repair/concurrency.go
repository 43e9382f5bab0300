package repair

import (
	"container/list"
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// This file limits how much repair work a node does concurrently. Before a Healer works on a chunk, it takes a
// turn from the Pacer that all Healers of the node share. The main limit is the "window", the number of chunks
// that the node may work on at a time. throttle.go adapts the window to the clients' latency. A window below 1
// means one chunk at a time, with pauses, called rests, in between.
//
// Each turn has an urgency. Moving chunks and re-encoding parts are the least urgent, because they restore no
// redundancy. The window has a guaranteed minimum, which depends on the highest urgency among the turns that are
// waiting or in progress.

// workBurst is the minimum time that a chunk is worked on between two rests. Rests should not be more frequent,
// because each one may cost a spinning drive a seek.
const workBurst = 100 * time.Millisecond

// turn is the permission to work on one chunk, or to re-encode one part. It is not safe for concurrent use.
type turn struct {
	h        *Healer
	urgency  urgency
	memory   int64
	borrowed bool      // memory was borrowed from HealerConfig.Budget
	since    time.Time // when the turn began or last rested, plus the time spent waiting for bandwidth since then

	counted *list.Element // the turn in Pacer.counted, or nil; guarded by Pacer.mu
}

// chunkMemory estimates the buffer memory for rebuilding a chunk. It counts the buffers of the k source chunks,
// both on this node and on the nodes that send them, and the buffer of the chunk being written.
func chunkMemory(l layout.Layout) int64 {
	size := l.Scheme.ChunkSize(l.Size) + layout.BlockSize/2
	return 2*int64(l.Scheme.Data)*min(size, 4*layout.BlockSize) + min(size, 8*layout.BlockSize)
}

// takeTurn blocks until the node may work on one more chunk of a part with layout l. Callers queue, and are served
// in order of arrival. A caller that only moves a chunk or re-encodes a part gives way to healing: it does not
// join the queue while Pacer.reservedForHealing returns true.
func (h *Healer) takeTurn(ctx context.Context, u urgency, l layout.Layout) (_ *turn, err error) {
	p, t := h.cfg.Pacer, &turn{h: h, urgency: u, memory: chunkMemory(l)}
	if err := h.whileImpairedAndBusy(ctx); err != nil {
		return nil, err
	}
	for u <= moving && p.reservedForHealing(h.cfg.View()) {
		if err := tick.Sleep(ctx, policyPoll); err != nil {
			return nil, err
		}
	}
	p.mu.Lock()
	if p.first == nil {
		p.first, p.changed = make(chan struct{}, 1), make(chan struct{}, 1)
	}
	p.demand[u]++
	p.mu.Unlock()
	defer func() {
		if err != nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.demand[u]--
		}
	}()
	select {
	case p.first <- struct{}{}:
		defer func() { <-p.first }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for {
		if err := h.whilePaused(ctx); err != nil {
			return nil, err
		}
		atOnce, err := h.atOnce()
		if err != nil {
			return nil, err
		}
		h.adjustWindow(ctx)
		p.discountImpaired(h.cfg.View())
		wait := t.try(atOnce)
		if wait == 0 {
			return t, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-p.changed:
		case <-time.After(wait):
		}
	}
}

// reservedForHealing reports whether moves and re-encoding must wait. That is the case if the window has shrunk
// below the constant steppedWindow, and a turn that restores redundancy is waiting or in progress.
func (p *Pacer) reservedForHealing(view *layout.View) bool {
	p.discountImpaired(view)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window < steppedWindow && p.minWindow() > minWindows[moving]
}

// try starts the turn and returns 0 if all limits allow it. If they do not, it returns a duration after which the
// caller must try again at the latest. atOnce is the operator's limit on concurrent turns, or 0 if there is none.
func (t *turn) try(atOnce int) time.Duration {
	p := t.h.cfg.Pacer
	p.mu.Lock()
	defer p.mu.Unlock()
	window, now := p.currentWindow(), time.Now()
	switch rest := p.ended.Add(restAfter(p.unrested, 1, window)).Sub(now); {
	case atOnce > 0 && p.making >= atOnce:
		p.limited(LimitConcurrency, now)
	case p.counted.Len() == 0 && rest > 0:
		p.limited(LimitClients, now)
		return min(rest, policyPoll)
	case p.counted.Len() >= int(max(window, 1)):
		if window < maxWindow {
			p.limited(LimitClients, now)
		}
	case !t.takeMemory():
		p.limited(LimitMemory, now)
	default:
		p.making++
		t.counted = p.counted.PushBack(t)
		t.h.turns.Add(1)
		p.peak, t.since = max(p.peak, p.counted.Len()), now
		return 0
	}
	return policyPoll
}

// takeMemory reserves the turn's buffer memory and reports whether it succeeded. It always succeeds if no other
// turn is in the window, so that clients cannot stop healing by using all the memory. The caller must hold Pacer.mu.
func (t *turn) takeMemory() bool {
	cfg := &t.h.cfg
	p := cfg.Pacer
	if cfg.Budget != nil && p.counted.Len() > 0 {
		if t.borrowed = p.memory+t.memory <= cfg.MaxMemory && cfg.Budget.Borrow(t.memory); !t.borrowed {
			return false
		}
	}
	p.memory += t.memory
	return true
}

// restAfter returns how long the work on a chunk must rest after it has run for the duration `worked`. `chunks` is
// the number of chunks in progress. If the work on each of them rests this long, then on average no more than
// `window` chunks are being worked on at a time. The result is at most maxYield.
func restAfter(worked time.Duration, chunks int, window float64) time.Duration {
	return min(time.Duration(max(float64(chunks)/window-1, 0)*float64(worked)), maxYield)
}

// yield rests if more chunks are in progress than the window allows. It is called after each block that is
// written, so that a smaller window takes effect before a large chunk is finished.
func (t *turn) yield(ctx context.Context) error {
	worked := time.Since(t.since)
	if worked < workBurst {
		return nil
	}
	defer func() { t.since = time.Now() }()
	for p, began := t.h.cfg.Pacer, time.Now(); ; {
		t.h.adjustWindow(ctx)
		p.mu.Lock()
		rest := restAfter(worked, p.counted.Len(), p.currentWindow()) - time.Since(began)
		if rest > 0 {
			p.limited(LimitClients, time.Now())
		}
		p.mu.Unlock()
		if rest <= 0 {
			return nil
		}
		if err := tick.Sleep(ctx, min(rest, adjustInterval)); err != nil {
			return err
		}
	}
}

// end ends the turn. If the window is below 1, the next turn begins after a rest.
func (t *turn) end() {
	p := t.h.cfg.Pacer
	if t.borrowed {
		t.h.cfg.Budget.Return(t.memory)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.making--
	t.h.turns.Add(-1)
	p.memory -= t.memory
	if t.counted != nil {
		p.discount(t)
		p.ended, p.unrested = time.Now(), time.Since(t.since)
	}
	p.wake()
}

// wake makes the first waiting turn try again. The caller must hold p.mu.
func (p *Pacer) wake() { tick.Wake(p.changed) }
