package traffic

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Watch is what somebody wants to hear of. The watcher asks for it again and again.
type Watch struct {
	ID     string `json:"id"` // random, of the watcher
	Filter Filter `json:"filter"`
	By     By     `json:"by,omitempty"`    // "": every request by itself
	Nodes  int    `json:"nodes,omitempty"` // that are watched, and share what the watcher can take
	Last   bool   `json:"last,omitempty"`  // the watcher will not ask again
}

// Seen is what happened since a watcher asked last.
type Seen struct {
	Requests []Request `json:"requests,omitempty"`
	Lost     int64     `json:"lost,omitempty"` // the number of requests dropped because the buffer was full
	Sums     Sums      `json:"sums,omitempty"`
}

// Bounds of a Tap.
const (
	Lease      = 15 * time.Second // after which a watch ends that nobody asked for
	maxWatches = 16
	maxKept    = 1 << 20  // bytes of requests that wait for a watcher on one node,
	maxKeptAll = 32 << 20 // and on all
)

// ErrBusy reports that too many watch already.
var ErrBusy = errors.New("too many trace and top commands are running; stop one and try again")

// Tap keeps requests for those who watch. It is safe for concurrent use.
type Tap struct {
	watched atomic.Bool

	mu      sync.Mutex
	watches map[string]*watch
}

type watch struct {
	Watch
	ends time.Time
	free int // free space in the buffer, in bytes
	seen Seen
}

// Take returns what was seen since the call before with the same ID. The first begins the watch.
func (t *Tap) Take(w Watch) (seen Seen, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	if before := t.watches[w.ID]; before != nil {
		seen = before.seen
		delete(t.watches, w.ID)
	}
	switch {
	case w.Last:
		return seen, nil
	case len(t.watches) >= maxWatches:
		return seen, ErrBusy
	case t.watches == nil:
		t.watches = map[string]*watch{}
	}
	t.watches[w.ID] = &watch{Watch: w, ends: time.Now().Add(Lease), free: min(maxKept, maxKeptAll/max(1, w.Nodes)), seen: Seen{Sums: Sums{}}}
	t.watched.Store(true)
	return seen, nil
}

// Add takes a request that is over.
func (t *Tap) Add(r *Request) {
	t.each(func(w *watch) {
		switch {
		case w.By == ByDrive || !w.Filter.Match(r):
		case w.By != "":
			w.seen.Sums.of(w.By.nameOf(r), maxNames).add(r)
		case w.free <= 0:
			w.seen.Lost++
		default:
			kept, bytes := r.clipped()
			w.seen.Requests, w.free = append(w.seen.Requests, kept), w.free-bytes
		}
	})
}

// AddDrive takes something that a drive of a node has done, such as a sync.
func (t *Tap) AddDrive(node, dir, did string, took time.Duration) {
	t.each(func(w *watch) {
		if w.By == ByDrive {
			w.seen.Sums.of(node+" "+dir+" "+did, maxNames).Times.Add(took.Seconds())
		}
	})
}

func (t *Tap) each(do func(*watch)) {
	if !t.watched.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	for _, w := range t.watches {
		do(w)
	}
}

func (t *Tap) expire() {
	now := time.Now()
	maps.DeleteFunc(t.watches, func(_ string, w *watch) bool { return now.After(w.ends) })
	t.watched.Store(len(t.watches) > 0)
}
