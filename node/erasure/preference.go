package erasure

import (
	"cmp"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Preference says which chunks of a part are the best to read. The zero value prefers the data chunks.
type Preference struct {
	// Distance orders the chunks. A read of whole stripes takes the nearest ones, and decodes.
	Distance [layout.MaxShards]uint8
	// KeepData starts a read with the data chunks at any distance, because fetching them costs less than decoding.
	KeepData bool
	// Slow has bit i set if chunk i should be decoded from others even for a short range.
	Slow uint32
	// Better reports whether a spare chunk should replace one that the read keeps waiting for. May be nil.
	Better func(spare, current int) bool
}

// The classes of a chunk, best first.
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

// compare orders chunks from the best to the worst. Among equals, data chunks need no decoding.
func (s *Source) compare(a, b int) int {
	return cmp.Or(s.class(a)-s.class(b), cmp.Compare(s.Prefer.Distance[a], s.Prefer.Distance[b]), a-b)
}

func (r *Reader) compare(a, b int) int {
	return cmp.Or(r.class(a)-r.class(b), r.src.compare(a, b))
}

// Others returns all chunks but i, the best first. Rebuild starts with the first k of them.
func (s Source) Others(i int) (chunks []int) {
	for j := range s.Scheme.Total() {
		if j != i {
			chunks = append(chunks, j)
		}
	}
	slices.SortFunc(chunks, s.compare)
	return chunks
}

// replaced reports whether a data chunk that could be read is better decoded from others. For a
// range shorter than a stripe, that would fetch more than it saves.
func (r *Reader) replaced(i int) bool {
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

// reviewInterval is how often a read that waits looks for a better chunk.
const reviewInterval = 150 * time.Millisecond

// review notes a wait that began at since. It replaces the streams that have held up the read for
// most of an interval. They are not raced against the spare chunks, which would share their link.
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
