package erasure

import (
	"cmp"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Preference ranks the chunks of a part for reading. The zero value prefers the data chunks, which need no
// decoding.
type Preference struct {
	// Distance is the relative cost of fetching each chunk. A read of whole stripes uses the chunks with the
	// lowest distance. If some of those are parity chunks, it reconstructs the data from them.
	Distance [layout.MaxShards]uint8
	// KeepData makes a read start with the data chunks regardless of their distance. Set it if fetching them costs
	// less than decoding.
	KeepData bool
	// Slow has bit i set if chunk i is on a slow drive or node. The chunk is then reconstructed from others if
	// possible, even if the read needs only a few bytes of it.
	Slow uint32
	// Better is called when a read keeps waiting for one chunk, whose index is `current`. It reports whether the
	// read should switch to a chunk that is not being read, whose index is `spare`. Better may be nil.
	Better func(spare, current int) bool
}

// The classes of a chunk, best first. A chunk has the class `slow` if it is in Preference.Slow. It has the class
// `unlikely` if it is in Source.Last, the set of chunks that are probably missing or offline. It has the class
// `failed` if it has caused an error during this read. Every other chunk has the class `usable`.
const (
	usable = iota
	slow
	unlikely
	failed
)

func (s *Source) class(i int) int {
	switch {
	case s.Last&(1<<i) != 0:
		return unlikely
	case s.Prefer.Slow&(1<<i) != 0:
		return slow
	}
	return usable
}

func (r *Reader) class(i int) int {
	if r.lost[i] >= 0 {
		return failed
	}
	return r.src.class(i)
}

// compare orders chunks from best to worst: by class, then by distance, then by index. Data chunks have the lowest
// indexes, so they win ties and avoid decoding.
func (s *Source) compare(a, b int) int {
	return cmp.Or(s.class(a)-s.class(b), cmp.Compare(s.Prefer.Distance[a], s.Prefer.Distance[b]), a-b)
}

func (r *Reader) compare(a, b int) int {
	return cmp.Or(r.class(a)-r.class(b), r.src.compare(a, b))
}

// Others returns the indexes of all chunks except i, best first. To rebuild chunk i, Engine.Rebuild starts by
// reading the first k of them, where k is the number of data shards.
func (s Source) Others(i int) (chunks []int) {
	for j := range s.Scheme.Total() {
		if j != i {
			chunks = append(chunks, j)
		}
	}
	slices.SortFunc(chunks, s.compare)
	return chunks
}

// shouldReconstruct reports whether data chunk i should be reconstructed instead of read, because enough other
// chunks rank higher. For a range shorter than a stripe, a chunk of the class `usable` is read directly, because
// reconstruction would fetch several shards instead of one.
func (r *Reader) shouldReconstruct(i int) bool {
	short := r.src.Scheme.Data > 1 && r.end-r.offset < min(int64(r.src.Scheme.StripeSize()), r.src.Size)
	if r.class(i) == usable && (short || r.src.Prefer.KeepData) {
		return false
	}
	better := 0
	for j := range r.streams {
		if r.compare(j, i) < 0 {
			better++
		}
	}
	return better >= int(r.src.Scheme.Data)
}

// reviewInterval is how often a waiting read checks whether it should switch to a better chunk.
const reviewInterval = 150 * time.Millisecond

// review switches a read away from chunks that keep delaying it. Each chunk is read by a goroutine, called a
// stream. review is called after each wait for a stripe, and the argument `since` is when that wait began. review
// adds the duration of the wait to each stream that has still not delivered its shard.
//
// Once per reviewInterval, review replaces the streams for which the read has waited most of that interval, unless
// the read is about to end. It stops the old stream, because the old and the new stream would otherwise compete
// for this node's network link.
func (r *Reader) review(stripe int64, since time.Time) {
	now := time.Now()
	for i, s := range r.streams {
		if r.pending(i, stripe) {
			s.waited += now.Sub(since)
		}
	}
	elapsed := now.Sub(r.reviewed)
	if elapsed < reviewInterval || r.src.Prefer.Better == nil {
		return
	}
	endsSoon := r.last-stripe < stripe-r.reviewedStripe
	r.reviewed, r.reviewedStripe = now, stripe
	for i, s := range r.streams {
		if s == nil {
			continue
		}
		if s.waited > elapsed*3/4 && !endsSoon && r.pending(i, stripe) {
			r.replace(i, stripe)
		}
		s.waited = 0
	}
}

func (r *Reader) replace(i int, stripe int64) {
	spares := r.candidates(stripe)
	at := slices.IndexFunc(spares, func(j int) bool { return r.streams[j] == nil && r.class(j) <= slow && r.src.Prefer.Better(j, i) })
	if at < 0 {
		return
	}
	j := spares[at]
	r.streams[i].stop()
	r.streams[i], r.streams[j] = nil, r.openStream(j, stripe, r.last+1)
	r.src.Prefer.Slow = r.src.Prefer.Slow&^(1<<j) | 1<<i
}
