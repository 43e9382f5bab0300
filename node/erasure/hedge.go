package erasure

import (
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/links"
)

// A read is hedged: a store that is slow is not waited for. Once a block is late, by
// pace.go, other chunks are asked too, and whichever comes first counts.

// suspect marks the streams that owe the stripe and make no progress as late. After the stall delay
// they are given up altogether.
func (r *Reader) suspect(stripe int64, began, now time.Time, patience time.Duration) {
	for i, s := range r.streams {
		if !r.pending(i, stripe) {
			continue
		}
		p, asked := s.link.Progress(), links.Latest(began, s.opened)
		silent := now.Sub(links.Latest(asked, p.Own))
		switch {
		case p.Slow:
			silent = now.Sub(asked)
		case p.Congested: // another stream would have to cross the same full link
			silent = max(min(silent, now.Sub(p.Drive))-r.engine.cfg.Hedge, now.Sub(links.Latest(asked, p.Alive)))
		}
		s.late = s.late || silent >= patience
		if waited := now.Sub(links.Latest(began, p.Alive)); waited >= r.engine.cfg.Stall {
			r.lose(i, stripe, fmt.Errorf("%w for %s", ErrSlow, waited.Round(time.Millisecond)))
		}
	}
}

// lose ends a stream that failed or was given up.
func (r *Reader) lose(i int, stripe int64, err error) {
	r.streams[i].stop()
	r.streams[i] = nil
	if r.ctx.Err() != nil {
		return // it failed because we stopped it
	}
	r.lost[i], r.causes[i] = stripe, err
	r.src.Report(i, err)
}

// settle reconstructs what is wanted and missing, and lets go of streams that
// are too slow, after so much patience, or too many.
func (r *Reader) settle(w window, patience time.Duration) error {
	open := make([]int, 0, layout.MaxShards)
	for i, s := range r.streams {
		switch {
		case s == nil:
		case s.late && r.held[i] == nil:
			r.lose(i, w.stripe, fmt.Errorf("%w for %s", ErrSlow, patience))
		case s.end > w.stripe+1:
			open = append(open, i)
		}
	}
	if k := int(r.src.Scheme.Data); len(open) > k {
		slices.SortFunc(open, r.compare)
		for _, i := range open[k:] {
			r.streams[i].stop()
			r.streams[i] = nil
		}
	}
	if r.has(w) {
		return nil
	}
	wanted := make([]bool, r.src.Scheme.Total())
	for i := w.lowest; i <= w.highest; i++ {
		if r.held[i] == nil {
			r.held[i] = r.engine.getBuffer(1, nil)
			r.shards[i] = r.held[i].room[:0]
			wanted[i] = true
		}
	}
	return r.coder.Reconstruct(r.shards, wanted)
}
