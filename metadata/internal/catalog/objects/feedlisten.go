package objects

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// This file passes changes to subscribers on this node, in memory. There are two kinds of subscriber. A Listener
// receives each change on a channel. A Watcher (see feedwatch.go) takes changes in groups from a queue. A change
// is described by a FeedEntry, whose Seq is an increasing number that orders the changes of a bucket.

// EntryHeaders returns the stored HTTP headers of the object version that e describes. It reads this node's copy
// of the registry. owner is the user who owned the bucket when the change was made. EntryHeaders returns nil if
// the version was deleted or replaced, or if the bucket's name now belongs to another owner.
func (r *Catalog) EntryHeaders(e FeedEntry, owner string) (headers Headers, err error) {
	err = txn.View(r.db.Replica, func(rows pebble.Reader) error {
		var b Bucket
		if err := txn.Find(rows, txn.BucketKey(e.Bucket), b.Code, txn.ErrBucketNotFound); err != nil || b.Owner != owner {
			return err
		}
		o, err := ReadVersion(rows, e.Bucket, e.Key, cmp.Or(e.VersionID, NullVersion))
		if err != nil || o.DeleteMarker || o.ETag != e.ETag {
			return err
		}
		if headers = o.Headers; headers == nil {
			headers = Headers{}
		}
		return nil
	})
	// These errors all mean that the version is gone. The last three occur if the bucket was deleted and a new
	// bucket has its name. The new bucket may be unversioned, or may be closed to reads by a restore or a
	// migration.
	for _, gone := range []error{txn.ErrBucketNotFound, txn.ErrObjectNotFound, txn.ErrVersionNotFound, txn.ErrInvalidVersionID, txn.ErrBucketRestoring, txn.ErrBucketIndexing} {
		if errors.Is(err, gone) {
			return nil, nil
		}
	}
	return headers, err
}

// ListenerBuffer is how many entries a listener may fall behind. The largest request deletes 1,000 objects, so the
// buffer holds the entries of several such requests.
const ListenerBuffer = 4096

// A Listener receives changes as this node applies them. Unlike a consumer of a change feed, it stores nothing in
// the registry, and also works for a bucket that has no feed.
type Listener struct {
	// C delivers the changes. It is closed as soon as a change would be missed, which happens when the buffer is
	// full, the node installs a Raft snapshot, or the registry closes. The registry assigns no Seq to the entries
	// of a bucket without a feed, so the Hub fills in increasing values, which are meaningful only on this node.
	C <-chan FeedEntry

	c      chan FeedEntry
	bucket string
	hub    *Hub
}

// Close stops the listener and closes C. It may be called more than once.
func (l *Listener) Close() {
	l.hub.mu.Lock()
	defer l.hub.mu.Unlock()
	l.hub.remove(l)
}

// A Hub passes committed changes from a Machine to the listeners and watchers on this node. It also wakes the
// goroutine that delivers change feeds (see FeedSignal). It never blocks on any of them.
type Hub struct {
	Signal    chan struct{}
	listening atomic.Bool // true if there are listeners or watchers; while it is false, Machine.announce does nothing

	mu        sync.Mutex
	Listeners map[string]map[*Listener]struct{} // by bucket
	lastSeq   uint64                            // the last Seq that the hub assigned to an entry that had none
	closed    bool
	changed   txn.BucketSet // see TakeChangedFeeds

	Watchers     map[string]map[*Watcher]struct{} // by bucket
	watchedBytes int                              // the total size of the changes in the watchers' queues
}

// HubOf returns the Hub behind r.Listen, r.Watch and r.FeedSignal.
func HubOf(r *Catalog) *Hub { return &r.hub }

// Attach connects m to h, so that m.Publish passes the changes of m to h. It closes the existing listeners and
// watchers, because m may have been loaded from a Raft snapshot with changes that they have not seen.
func (h *Hub) Attach(m *Machine) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeAll()
	m.hub = h
	m.FeedsTouched.Add(txn.AllBuckets)
}

// Close closes all current and future listeners and watchers.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeAll()
	h.closed = true
}

func (h *Hub) removeAll() {
	for _, set := range h.Listeners {
		for l := range set {
			h.remove(l)
		}
	}
	for _, set := range h.Watchers {
		for w := range set {
			h.removeWatcher(w)
		}
	}
}

func (h *Hub) remove(l *Listener) {
	set := h.Listeners[l.bucket]
	if _, open := set[l]; !open {
		return
	}
	if delete(set, l); len(set) == 0 {
		delete(h.Listeners, l.bucket)
	}
	h.listening.Store(len(h.Listeners)+len(h.Watchers) > 0)
	close(l.c)
}

// announce buffers an entry, which publishFeeds delivers after the Pebble batch is committed. It does nothing if
// there are no listeners or watchers.
func (m *Machine) announce(b *Bucket, e FeedEntry) {
	if m.hub == nil || !m.hub.listening.Load() {
		return
	}
	id := b.identity()
	if n := len(m.announced); n == m.committed || m.announced[n-1].Identity != id {
		m.announced = append(m.announced, &Changes{Identity: id})
	}
	last := m.announced[len(m.announced)-1]
	last.Entries = append(last.Entries, e)
}

// publishFeeds delivers the entries that announce has buffered, and notes the touched buckets for
// Catalog.TakeChangedFeeds.
func (m *Machine) publishFeeds() {
	announced := m.announced
	m.announced, m.committed = nil, 0
	for _, c := range announced {
		m.hub.Deliver(c)
	}
	if len(m.FeedsTouched) == 0 || m.hub == nil {
		return
	}
	m.hub.mu.Lock()
	for bucket := range m.FeedsTouched {
		m.hub.changed.Add(bucket)
	}
	m.hub.mu.Unlock()
	tick.Wake(m.hub.Signal)
}

func (h *Hub) Deliver(c *Changes) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.deliverToWatchers(c)
	for i := range c.Entries {
		e := &c.Entries[i]
		if e.Time.IsZero() { // the command that made the change carried no wall-clock time
			e.Time = time.Now().UTC()
		}
		if e.Seq == 0 {
			h.lastSeq = max(h.lastSeq+1, uint64(e.Time.UnixMicro()))
			e.Seq = h.lastSeq
		}
		for _, bucket := range [...]string{e.Bucket, ""} {
			for l := range h.Listeners[bucket] {
				select {
				case l.c <- *e:
				default:
					h.remove(l)
				}
			}
		}
	}
}

// Listen returns a listener for the changes of a bucket, or of all buckets for "". It matches by
// name, so it also sees a bucket that is deleted and created again. The caller must close it.
func (r *Catalog) Listen(bucket string) *Listener {
	h, c := &r.hub, make(chan FeedEntry, ListenerBuffer)
	l := &Listener{C: c, c: c, bucket: bucket, hub: h}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		close(c)
		return l
	}
	if h.Listeners[bucket] == nil {
		h.Listeners[bucket] = map[*Listener]struct{}{}
	}
	h.Listeners[bucket][l] = struct{}{}
	h.listening.Store(true)
	return l
}

// FeedSignal returns a channel that receives a value after this node has applied a change to a feed, a consumer, a
// bucket or a bucket setting. Only one goroutine may receive from it.
func (r *Catalog) FeedSignal() <-chan struct{} { return HubOf(r).Signal }

// TakeChangedFeeds returns the buckets for which FeedSignal has fired since the last call. If there are too many to
// remember, it returns only "", which means all.
func (r *Catalog) TakeChangedFeeds() []string {
	h := &r.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	defer clear(h.changed)
	return slices.Collect(maps.Keys(h.changed))
}
