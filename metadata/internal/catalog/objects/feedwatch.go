package objects

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"unsafe"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

const (
	// watcherBacklog is how many entries a Watcher may fall behind.
	watcherBacklog = 16 << 10

	// maxWatchedBytes limits the total size of the entries that are queued for the watchers of a node.
	maxWatchedBytes = 32 << 20
)

// Changes are consecutive changes of one bucket. They are shared and must not be modified.
type Changes struct {
	Entries []FeedEntry

	Identity txn.BucketIdentity
	bytes    int
	watchers int // how many watchers have yet to take these changes; guarded by Hub.mu
}

// Bucket returns the name, owner and creation time that the bucket had when the changes were made.
func (c *Changes) Bucket() Bucket {
	return Bucket{Name: c.Identity.Name, Owner: c.Identity.Owner, Created: c.Identity.Created}
}

// Pin returns a context that is bound to the bucket in which the changes were made. Commands and queries with that
// context fail if the bucket has been deleted and another bucket was created with its name; see txn.PinBuckets.
func (c *Changes) Pin(ctx context.Context) context.Context {
	return context.WithValue(ctx, txn.PinsKey{}, &txn.Pins{Buckets: []txn.BucketIdentity{c.Identity}})
}

// A Watcher receives the changes of a bucket as this node applies them. The node's Hub, which distributes
// committed changes, appends them to the watcher's queue. The changes are not copied: all watchers of a bucket
// share the same Changes values.
type Watcher struct {
	hub    *Hub
	bucket string
	ready  chan struct{}

	// These are guarded by Hub.mu.
	queue          []*Changes
	entries, bytes int // the number and size of the entries in queue
	closed         bool
}

// Watch returns a Watcher for the changes of a bucket, or of all buckets for "". The caller must close it.
func (r *Catalog) Watch(bucket string) *Watcher {
	h := &r.hub
	w := &Watcher{hub: h, bucket: bucket, ready: make(chan struct{}, 1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		h.removeWatcher(w)
		return w
	}
	if h.Watchers[bucket] == nil {
		h.Watchers[bucket] = map[*Watcher]struct{}{}
	}
	h.Watchers[bucket][w] = struct{}{}
	h.listening.Store(true)
	return w
}

// Ready returns a channel that receives a value when Take has something to report.
func (w *Watcher) Ready() <-chan struct{} { return w.ready }

// Take returns the changes since the last call. ok is false if the watcher is closed, in which case changes may
// have been missed. A watcher is closed by a call to Close, when it falls too far behind, when the node installs a
// Raft snapshot, and when the registry closes.
func (w *Watcher) Take() (changes []*Changes, ok bool) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	return w.take(), !w.closed
}

// Close stops the watcher. It may be called more than once.
func (w *Watcher) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.hub.removeWatcher(w)
}

func (w *Watcher) take() []*Changes {
	queue := w.queue
	for _, c := range queue {
		if c.watchers--; c.watchers == 0 {
			w.hub.watchedBytes -= c.bytes
		}
	}
	w.queue, w.entries, w.bytes = nil, 0, 0
	return queue
}

func (h *Hub) removeWatcher(w *Watcher) {
	w.take()
	w.closed = true
	tick.Wake(w.ready)
	if delete(h.Watchers[w.bucket], w); len(h.Watchers[w.bucket]) == 0 {
		delete(h.Watchers, w.bucket)
	}
	h.listening.Store(len(h.Listeners)+len(h.Watchers) > 0)
}

// deliverToWatchers adds c to the queue of each matching watcher. It closes a watcher that exceeds watcherBacklog.
// While the queues exceed maxWatchedBytes, it also closes the watchers that are furthest behind.
func (h *Hub) deliverToWatchers(c *Changes) {
	for i := range c.Entries {
		e := &c.Entries[i]
		c.bytes += int(unsafe.Sizeof(*e)) + len(e.Key) + len(e.Origin.UserAgent)
	}
	for _, bucket := range [...]string{c.Identity.Name, ""} {
		for w := range h.Watchers[bucket] {
			if w.entries+len(c.Entries) > watcherBacklog {
				h.removeWatcher(w)
				continue
			}
			w.queue, w.entries, w.bytes = append(w.queue, c), w.entries+len(c.Entries), w.bytes+c.bytes
			c.watchers++
			tick.Wake(w.ready)
		}
	}
	if c.watchers > 0 {
		h.watchedBytes += c.bytes
	}
	if h.watchedBytes <= maxWatchedBytes {
		return
	}
	var all []*Watcher
	for _, set := range h.Watchers {
		all = slices.AppendSeq(all, maps.Keys(set))
	}
	slices.SortFunc(all, func(a, b *Watcher) int { return cmp.Compare(b.bytes, a.bytes) })
	for i := 0; h.watchedBytes > maxWatchedBytes; i++ {
		h.removeWatcher(all[i])
	}
}
