package repair

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Suspect is a chunk that a read or the scrub found missing or damaged.
type Suspect struct {
	Upload layout.UploadID   `json:"upload"`
	Number layout.PartNumber `json:"number"`
	Chunk  layout.ChunkID    `json:"-"`
}

// Suspects is the queue for read repair: it holds chunks that should be checked soon. It has a fixed capacity and
// no duplicates, and adding to it never blocks. A chunk that does not fit is found again by the next reader or by
// the scrub. It is safe for concurrent use.
type Suspects struct {
	limit int
	again time.Duration
	now   func() time.Time
	wake  chan struct{} // signalled when queue may be non-empty

	mu    sync.Mutex
	queue []Suspect
	// known has an entry for each chunk that is queued, is being checked, or was checked recently. For a checked
	// chunk, the value is the time from which the chunk may be queued again. For the others, it is the zero time.
	known map[Suspect]time.Time
}

// NewSuspects returns an empty queue for up to `limit` chunks. After a chunk has been checked, it cannot be queued
// for the duration `again`. Without that delay, every client read of a chunk that cannot be healed now would
// trigger another check, which reads the whole chunk.
func NewSuspects(limit int, again time.Duration) *Suspects {
	return &Suspects{limit: limit, again: again, now: time.Now, wake: make(chan struct{}, 1), known: map[Suspect]time.Time{}}
}

// Add queues a chunk and reports whether it did. It returns false if the chunk is already queued or was checked
// recently, or if the queue is full.
func (s *Suspects) Add(x Suspect) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if until, known := s.known[x]; known && (until.IsZero() || s.now().Before(until)) {
		return false
	}
	if len(s.known) >= s.limit {
		s.forget()
	}
	if len(s.known) >= s.limit {
		return false
	}
	s.known[x] = time.Time{}
	s.queue = append(s.queue, x)
	tick.Wake(s.wake)
	return true
}

// forget frees capacity in s.known by removing the checked chunks whose delay is over.
func (s *Suspects) forget() {
	now := s.now()
	maps.DeleteFunc(s.known, func(_ Suspect, until time.Time) bool { return !until.IsZero() && !now.Before(until) })
}

// Run calls check for each queued chunk, one at a time, until ctx is done.
func (s *Suspects) Run(ctx context.Context, check func(context.Context, Suspect)) error {
	for ctx.Err() == nil {
		x, found := s.next()
		if !found {
			select {
			case <-ctx.Done():
			case <-s.wake:
			}
			continue
		}
		check(ctx, x)
		s.mu.Lock()
		s.known[x] = s.now().Add(s.again)
		s.mu.Unlock()
	}
	return nil
}

func (s *Suspects) next() (x Suspect, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return x, false
	}
	x, s.queue = s.queue[0], s.queue[1:]
	return x, true
}
