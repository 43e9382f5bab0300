package erasure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file collects the shards of one stripe for a Reader. Any k shards are enough to decode a stripe, where k is
// the number of data shards. Each chunk is read by a stream, a goroutine that reads the chunk's shards (also called
// blocks) ahead of the Reader. A stream is "late" if its next shard takes much longer than usual (see hedge.go).

// openData starts a stream for each data chunk that the requested range touches. Each stream reads exactly the
// blocks that are needed from its chunk. openData skips the chunks in Source.Last, which are probably unavailable.
// It starts no streams at all if any needed chunk should be reconstructed from others instead, for example because
// its drive is slow.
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
// of those shards deliver on time, gather just waits for them. If a stream fails or is late, gather opens enough
// other chunks to get any k shards, and reconstructs the missing shards.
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

// collect takes the shards of the given stripe that the streams have delivered, and stores them in r.shards and
// their buffers in r.held. It drops streams that have failed.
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

// openSubstitutes opens further chunks if a shard that w needs has not arrived, and its stream is late or absent.
// It opens chunks until k shards have arrived or are expected on time. It fails if fewer than k shards would be
// available even if all late streams delivered.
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
