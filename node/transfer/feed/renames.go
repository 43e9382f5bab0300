package feed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Limits of renames.
const (
	maxMoves        = 100_000 // from which on it reads no further than the window
	maxOldKeys      = 4       // that a Sync is told
	maxRowsExamined = 1000    // for candidates, by a new leader
)

// renames knows the renames that a destination lacks. A Sync acts on the present state of its key, which
// may be far ahead of the window, so renames reads the feed on its own, up to the end. It is safe for
// concurrent use.
type renames struct {
	registry Registry
	id       metadata.ConsumerID
	owner    string
	siblings atomic.Pointer[siblings]

	reading sync.Mutex // held by catchUp
	loaded  bool       // the Retry rows have been read

	mu      sync.Mutex
	last    metadata.FeedEntry // that was read; at first it has only the cursor
	written candidates
	to      map[string]*move  // by the present key
	from    map[string][]wait // by an old key that has not been synced since, oldest first
}

// move is an object that was renamed once or more, and has not been delivered since. Without To, it
// has left the bucket.
type move struct {
	metadata.Rename
	oldKeys   []string  // the first, and the latest ones
	guessed   bool      // from a plain upload of the same data
	at, seen  time.Time // the time of its last entry, and when that was read
	delivered bool
	merged    *move // it was overwritten by this one, and shares its fate unless it is delivered
}

// wait ties an old key to a move.
type wait struct {
	*move
	hold uint64 // the cursor must not pass this until a Retry row remembers the move

	overlapped bool // it was read during a Sync of the key, which may have sent a later object
}

func (m *move) present() *move {
	for m.merged != nil && !m.delivered {
		m = m.merged
	}
	return m
}

// awaitsCopy is the refusal for a key whose object the destination lacks under its new key.
type awaitsCopy struct{ metadata.Rename }

func (e awaitsCopy) Error() string { return fmt.Sprintf("%v %q", ErrPostponed, e.To) }
func (awaitsCopy) Unwrap() error   { return ErrPostponed }

func newRenames(r Registry, c metadata.Consumer) *renames {
	return &renames{
		registry: r, id: c.ConsumerID, owner: c.Owner, last: metadata.FeedEntry{Seq: c.Cursor},
		to: map[string]*move{}, from: map[string][]wait{},
	}
}

func (r *renames) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// during runs the Sync of a key, and adds the renames and a guard to its changes. read is the window's position.
func (r *renames) during(ctx context.Context, key string, read uint64, why Changes, sync func(Changes) error) error {
	if err := r.readPast(ctx, read, 0); err != nil {
		return err
	}
	var began uint64
	var earlier int
	var pending, arriving *move
	r.locked(func() {
		began, earlier = r.last.Seq, len(r.from[key])
		if i := slices.IndexFunc(r.from[key], func(w wait) bool { return !w.overlapped }); i >= 0 {
			r.from[key], earlier = r.from[key][:i+1], i+1 // the destination never got the later objects under this key
		}
		if arriving = r.to[key]; arriving != nil {
			began = max(began, arriving.Seq) // it may come from a Retry row
		}
		if earlier > 0 && !r.from[key][0].present().delivered {
			pending = r.from[key][0].move
		}
	})
	why.Renames = func(ctx context.Context) (oldKeys []string, newKey string, err error) {
		err = r.catchUp(ctx, read)
		r.locked(func() {
			if m := r.to[key]; m != nil {
				oldKeys = slices.Clone(m.oldKeys)
			}
			if waits := r.from[key]; len(waits) > 0 && !waits[0].present().delivered {
				newKey = waits[0].present().To
			}
		})
		return oldKeys, newKey, err
	}
	why.Guard = func(ctx context.Context, removes bool) error {
		if err := r.catchUp(ctx, read); err != nil {
			return err
		}
		return r.check(ctx, key, removes, pending)
	}
	err := sync(why)
	done := err == nil || errors.Is(err, ErrSkipped) || errors.Is(err, errAwaitsScan)
	if !done && !errors.Is(err, ErrRejected) {
		return err
	}
	if err := r.catchUp(ctx, read); err != nil { // the Sync may have found nothing, because of another rename
		return err
	}
	r.locked(func() {
		if m := r.to[key]; m != nil && m.Seq <= began && (done || m.guessed) {
			m.delivered = true
			delete(r.to, key)
		}
		if !done {
			return
		}
		// If further renames overwrite the key all the time, the latest one is never delivered.
		if arriving != nil && arriving.merged != nil && arriving.Seq <= began && arriving.To == key && arriving.present().To == key {
			arriving.delivered = true
		}
		r.written.remove(key, began)
		if r.from[key] = r.from[key][earlier:]; len(r.from[key]) == 0 {
			delete(r.from, key)
		}
		for i := range r.from[key] {
			r.from[key][i].overlapped = true
		}
	})
	return err
}

// check returns ErrPostponed if the destination must keep what it has under a key. pending is the move
// that was undelivered when the Sync began, if any.
func (r *renames) check(ctx context.Context, key string, removes bool, pending *move) (err error) {
	var left []move
	r.locked(func() {
		for _, w := range r.from[key] {
			switch m := w.present(); {
			case m.delivered && w.move == pending: // a rename in place may have changed what the Sync has seen there
				err = awaitsCopy{m.Rename}
			case m.delivered:
			case m.To == "":
				left = append(left, *m)
			case m.To < key || !r.leadsTo(m.To, key): // in a cycle, such as a swap, the lowest key goes first
				err = awaitsCopy{m.Rename}
			}
			if !w.overlapped { // the destination never got the later objects under this key
				break
			}
		}
	})
	// Only a removal waits for another bucket. Nothing waits for a removal there, so this forms no cycle.
	for i := 0; i < len(left) && removes && err == nil; i++ {
		m := &left[i]
		err = r.siblings.Load().check(ctx, deletion{r.id.Bucket, m.Seq, content{m.Size, m.ETag}, m.at}, m.seen)
	}
	return err
}

// leadsTo reports whether a key waits for another, directly or not.
func (r *renames) leadsTo(start, key string) bool {
	seen := map[string]bool{start: true}
	for open := []string{start}; len(open) > 0; open = open[1:] {
		if open[0] == key {
			return true
		}
		for _, w := range r.from[open[0]] {
			if m := w.present(); !m.delivered && !seen[m.To] {
				seen[m.To], open = true, append(open, m.To)
			}
		}
	}
	return false
}

// setAside returns the rename that the Retry row of a key must remember, if any.
func (r *renames) setAside(key string) (rename metadata.Rename) {
	r.locked(func() {
		for i, w := range slices.Backward(r.from[key]) {
			if r.from[key][i].hold = noHold; !w.present().delivered {
				rename = w.present().Rename
			}
		}
		rename.Copied = r.written.copyAt(key) != nil
	})
	return rename
}

// limit returns how far the cursor may move, so that a new leader finds all renames again.
func (r *renames) limit(cursor uint64) uint64 {
	limit := uint64(noHold)
	r.locked(func() {
		for _, waits := range r.from {
			for _, w := range waits {
				if w.hold >= cursor && !w.present().delivered {
					limit = min(limit, w.hold)
				}
			}
		}
	})
	return limit
}

// forget drops what is left of overflowed entries, once everything up to the cursor is delivered. No
// Sync may be running.
func (r *renames) forget(cursor uint64) {
	r.locked(func() {
		if r.last.Seq <= cursor {
			r.written, r.to, r.from = candidates{}, map[string]*move{}, map[string][]wait{}
		}
	})
}

// catchUp reads the feed to its end. With too many renames in memory, it stops after the entry atLeast.
func (r *renames) catchUp(ctx context.Context, atLeast uint64) error {
	return r.readPast(ctx, atLeast, maxMoves)
}

// readPast reads the feed past an entry, and further while fewer keys wait than limit. During an outage,
// nothing reads far ahead, so the backlog takes no memory.
func (r *renames) readPast(ctx context.Context, atLeast uint64, limit int) error {
	r.reading.Lock()
	defer r.reading.Unlock()
	if !r.loaded {
		if err := r.loadRows(ctx); err != nil {
			return err
		}
		r.loaded = true
	}
	for {
		var after uint64
		var full bool
		r.locked(func() { after, full = r.last.Seq, len(r.from) >= limit && r.last.Seq > atLeast })
		if full {
			return nil
		}
		entries, err := r.registry.FeedEntries(ctx, r.id, after, readPage)
		for i := 0; i < len(entries) && err == nil; i++ {
			r.locked(func() { err = r.note(&entries[i]) })
		}
		if err != nil || len(entries) < readPage {
			return err
		}
	}
}

// loadRows takes over what an earlier leader has set aside.
func (r *renames) loadRows(ctx context.Context) error {
	for after, examined := "", 0; ; {
		rows, err := r.registry.Retries(r.id, after, readPage)
		if err != nil {
			return err
		}
		for _, row := range rows {
			if after = row.Key; row.Rename.To != "" || row.Rename.ETag != "" {
				r.locked(func() { r.add(row.Key, &move{Rename: row.Rename, at: row.Since}, noHold) })
			}
			if !row.Rename.Copied || examined == maxRowsExamined {
				continue
			}
			examined++
			if o, err := r.registry.ObjectVersion(ctx, r.id.Bucket, row.Key, ""); err == nil && !o.DeleteMarker {
				e := metadata.FeedEntry{Type: metadata.ChangeCopy, Key: o.Key, Size: o.Size, ETag: o.ETag, Time: o.Modified}
				r.locked(func() { r.written.add(&e) })
			}
		}
		if len(rows) < readPage {
			return nil
		}
	}
}

// note takes the next entry of the feed.
func (r *renames) note(e *metadata.FeedEntry) error {
	switch e.Type {
	case metadata.ChangePut, metadata.ChangeCopy, metadata.ChangeComplete:
		r.written.add(e)
	case metadata.ChangeDelete, metadata.ChangeMarker:
		r.written.remove(e.Key, e.Seq)
		if err := r.noteRemoval(e); err != nil {
			return err
		}
	}
	r.last = *e
	return nil
}

// noteRemoval looks for the object that an entry deletes among the undelivered writes.
func (r *renames) noteRemoval(e *metadata.FeedEntry) error {
	if e.CompletesMove(&r.last) {
		if w := r.written.copyAt(r.last.Key); w != nil {
			w.deleted = deletion{bucket: r.id.Bucket, seq: e.Seq}
		}
		r.rename(e, metadata.Rename{To: r.last.Key, Seq: r.last.Seq}, false)
		return nil
	}
	deleted := content{e.Size, e.ETag}
	if e.Type == metadata.ChangeMarker {
		hidden, _, err := r.registry.VersionBefore(r.id.Bucket, e.Key, e.Seq)
		if err != nil {
			return err
		}
		deleted = content{hidden.Size, hidden.ETag}
	}
	if deleted.etag == "" || e.Origin.Cause == metadata.CauseLifecycle {
		return nil
	}
	if w := r.written.take(deletion{r.id.Bucket, e.Seq, deleted, e.Time}); w != nil {
		r.rename(e, metadata.Rename{To: w.key, Seq: w.seq}, w.put)
	} else if len(r.siblings.Load().all) > 1 && (e.Type == metadata.ChangeMarker || e.VersionID == "") {
		r.rename(e, metadata.Rename{Seq: e.Seq, Size: deleted.size, ETag: deleted.etag}, false)
	}
	return nil
}

// rename notes where the object is that an entry deletes.
func (r *renames) rename(e *metadata.FeedEntry, to metadata.Rename, guessed bool) {
	m := r.to[e.Key]
	if m == nil || m.Seq > e.Seq { // a Retry row can be ahead of the feed
		m = &move{guessed: true}
	} else {
		delete(r.to, e.Key)
	}
	m.Rename, m.guessed, m.at = to, m.guessed && guessed, e.Time
	r.add(e.Key, m, max(to.Seq, 1)-1)
}

// add makes an old key wait for a move.
func (r *renames) add(old string, m *move, hold uint64) {
	if r.from[old], m.seen = append(r.from[old], wait{move: m, hold: hold}), time.Now(); m.To == "" {
		return
	}
	if other := r.to[m.To]; other != nil {
		other.merged, m.Seq, m.guessed = m, max(m.Seq, other.Seq), m.guessed && other.guessed
	}
	if len(m.oldKeys) == maxOldKeys {
		m.oldKeys = slices.Delete(m.oldKeys, 1, 2)
	}
	m.oldKeys = append(m.oldKeys, old)
	r.to[m.To] = m
}
