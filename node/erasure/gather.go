package erasure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// openData starts a stream, a goroutine that reads one chunk, for each data chunk that the requested range
// touches. Each stream reads exactly the blocks that are needed from its chunk. Chunks in Source.Last are skipped.
// If any needed chunk is better reconstructed from others, openData starts no streams.
func (r *Reader) openData() {
	head := r.windowAt(r.offset)
	tail := r.windowAt(max(r.offset, r.last*int64(r.src.Scheme.StripeSize())))
	needed := func(i int) (first, end int64, ok bool) {
		first, end = head.stripe, tail.stripe+1
		if i < head.lowest {
			first++
		}
		if i > tail.highest {
			end--
		}
		return first, end, first < end && r.src.Last&(1<<i) == 0
	}
	for i := range int(r.src.Scheme.Data) {
		if _, _, ok := needed(i); ok && r.shouldReconstruct(i) {
			return // gather will open the best chunks instead
		}
	}
	for i := range int(r.src.Scheme.Data) {
		if first, end, ok := needed(i); ok {
			r.streams[i] = r.openStream(i, first, end)
		}
	}
}

// gather obtains the shards that are needed for w, the requested range within one stripe. As long as the streams
// of those shards deliver on time, it just waits for them. If one fails or is late (see hedge.go), gather opens
// enough other chunks to get any k shards, where k is the number of data shards, and reconstructs the missing
// ones.
func (r *Reader) gather(w window) error {
	began := time.Now()
	var hedge *time.Timer
	var hedgeDelay time.Duration
	usual, most := &r.engine.reads, r.engine.cfg.Hedge
	if r.rebuilt >= 0 {
		usual, most = &r.engine.rebuilds, rebuildHedges*most
	}
	for {
		r.collect(w.stripe)
		if err := context.Cause(r.ctx); err != nil {
			return err
		}
		if r.enough(w) {
			if hedge != nil {
				usual.learn(time.Since(began))
			}
			return r.finishStripe(w, hedgeDelay)
		}
		if err := r.openSubstitutes(w); err != nil {
			return err
		}
		if hedge == nil {
			hedgeDelay = usual.timeout(most)
			hedge = time.NewTimer(hedgeDelay)
			defer hedge.Stop()
		}
		since := time.Now()
		select {
		case <-r.wake:
		case now := <-hedge.C:
			r.markLate(w.stripe, began, now, hedgeDelay)
			hedge.Reset(hedgeDelay / 4)
		case <-r.ctx.Done():
		}
		r.review(w.stripe, since)
	}
}

// collect moves the shards of a stripe that have arrived from the streams to r.held, and drops streams that have
// failed.
func (r *Reader) collect(stripe int64) {
	for i, s := range r.streams {
		if s == nil || r.held[i] != nil {
			continue
		}
		b, ok := s.take(stripe)
		switch {
		case ok && b.err != nil:
			r.dropStream(i, stripe, b.err)
		case ok:
			r.held[i], r.shards[i], s.late = b.in, b.shard, false
		}
	}
}

// enough reports whether the shards that w needs have arrived or can be reconstructed.
func (r *Reader) enough(w window) bool {
	return r.heldCount() >= int(r.src.Scheme.Data) || r.has(w)
}

// has reports whether all shards that w needs have arrived.
func (r *Reader) has(w window) bool {
	for i := w.lowest; i <= w.highest; i++ {
		if r.held[i] == nil {
			return false
		}
	}
	return true
}

func (r *Reader) heldCount() (n int) {
	for _, b := range r.held {
		if b != nil {
			n++
		}
	}
	return n
}

// pending reports whether the stream of chunk i is still expected to deliver its shard of the stripe.
func (r *Reader) pending(i int, stripe int64) bool {
	s := r.streams[i]
	return s != nil && r.held[i] == nil && s.next <= stripe && stripe < s.end
}

// openSubstitutes opens further chunks if a shard that w needs has neither arrived nor is expected on time. It
// opens enough of them that k shards have arrived or are expected on time. It fails if fewer than k are possible
// even with the late streams.
func (r *Reader) openSubstitutes(w window) error {
	broken := false
	for i := w.lowest; i <= w.highest; i++ {
		onTime := r.pending(i, w.stripe) && !r.streams[i].late
		broken = broken || r.held[i] == nil && !onTime
	}
	if !broken {
		return nil
	}
	sure, late := r.heldCount(), 0
	for i := range r.streams {
		switch {
		case !r.pending(i, w.stripe):
		case r.streams[i].late:
			late++
		default:
			sure++
		}
	}
	for _, i := range r.candidates(w.stripe) {
		if sure >= int(r.src.Scheme.Data) {
			break
		}
		if s := r.streams[i]; s != nil {
			s.stop() // the existing stream's range does not include this stripe
		}
		r.streams[i] = r.openStream(i, w.stripe, r.last+1)
		sure++
	}
	if sure+late < int(r.src.Scheme.Data) {
		return r.tooFew(w.stripe, sure+late)
	}
	return nil
}

// candidates returns the chunks that could supply a shard of the stripe and are not being read for it, in order of
// preference (see preference.go). It includes chunks that failed at an earlier stripe, because their damage may be
// limited to that stripe.
func (r *Reader) candidates(stripe int64) (list []int) {
	for i := range r.streams {
		if r.held[i] == nil && !r.pending(i, stripe) && r.lost[i] != stripe {
			list = append(list, i)
		}
	}
	slices.SortFunc(list, r.compare)
	return list
}

func (r *Reader) tooFew(stripe int64, have int) error {
	causes := []error{ErrTooFewShards}
	for i, err := range r.causes {
		if err != nil {
			causes = append(causes, fmt.Errorf("chunk %d: %w", i, err))
		}
	}
	return fmt.Errorf("stripe %d has %d of %d shards: %w", stripe, have, r.src.Scheme.Data, errors.Join(causes...))
}
