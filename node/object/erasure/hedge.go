package erasure

import (
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// Reads are hedged, so that one slow drive does not delay them. Each chunk is read by a stream, a goroutine that
// reads ahead. A stream is "late" if it makes no progress for the hedge delay, a multiple of the usual latency
// (see latency.go). The Reader then opens other chunks too, and uses whichever shards arrive first.

// markLate examines each stream whose shard of the given stripe has not arrived. The argument `began` is when the
// Reader started to wait for this stripe. markLate marks a stream as late if the stream has made no progress for
// hedgeDelay. It drops a stream that has shown no sign of life for a much longer time, Config.Stall.
//
// For a chunk on another node, links.Progress gives three timestamps. Own is the last progress of the stream
// itself, and Drive is the last progress of any stream from the same drive. Alive is the last sign of life: Own
// or, within limits, more recent activity of the same drive or node. If that node is much slower than the others
// (Progress.Slow), receiving part of a shard does not count as progress, so the whole shard must arrive within
// hedgeDelay.
func (r *Reader) markLate(stripe int64, began, now time.Time, hedgeDelay time.Duration) {
	for i, s := range r.streams {
		if !r.pending(i, stripe) {
			continue
		}
		p, asked := s.link.Progress(), links.Latest(began, s.opened)
		silent := now.Sub(links.Latest(asked, p.Own))
		switch {
		case p.Slow:
			silent = now.Sub(asked)
		case p.Congested: // wait longer, because a substitute stream would have to use the same congested link
			silent = max(min(silent, now.Sub(p.Drive))-r.engine.cfg.Hedge, now.Sub(links.Latest(asked, p.Alive)))
		}
		s.late = s.late || silent >= hedgeDelay
		if waited := now.Sub(links.Latest(began, p.Alive)); waited >= r.engine.cfg.Stall {
			r.dropStream(i, stripe, fmt.Errorf("%w for %s", ErrSlow, waited.Round(time.Millisecond)))
		}
	}
}

// dropStream stops the stream of chunk i, which has failed or is too slow, and records and reports the error.
func (r *Reader) dropStream(i int, stripe int64, err error) {
	r.streams[i].stop()
	r.streams[i] = nil
	if r.ctx.Err() != nil {
		return // the whole read was cancelled, so the chunk is not at fault
	}
	r.lost[i], r.causes[i] = stripe, err
	r.src.Report(i, err)
}

// finishStripe is called once enough shards of a stripe have arrived. It drops the streams that are still late. Of
// the remaining streams, it keeps the k that Reader.compare ranks highest, where k is the number of data shards.
// It then reconstructs the missing shards of w, the requested range within the stripe. hedgeDelay is used only in
// the error message.
func (r *Reader) finishStripe(w window, hedgeDelay time.Duration) error {
	open := make([]int, 0, layout.MaxShards)
	for i, s := range r.streams {
		switch {
		case s == nil:
		case s.late && r.held[i] == nil:
			r.dropStream(i, w.stripe, fmt.Errorf("%w for %s", ErrSlow, hedgeDelay))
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
			r.shards[i] = r.held[i].data[:0]
			wanted[i] = true
		}
	}
	return r.coder.Reconstruct(r.shards, wanted)
}
