package feed

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Limits of candidates.
const (
	maxCandidates  = 20_000 // in each of two generations
	maxSameContent = 1000
	// maxApart is how far apart a copy and a delete may be, if only their size matches or they are in two buckets.
	maxApart = time.Hour
)

// candidates has the latest writes that are not delivered. Most clients rename with a copy and a delete,
// and only the content shows that these two belong together.
type candidates struct{ recent, older generation }

type generation struct {
	byKey     map[string]*write
	byContent map[content][]*write
}

// content has no ETag for a copy that may have got another one than its source.
type content struct {
	size int64
	etag string
}

type write struct {
	key string
	seq uint64
	content
	put bool // a client has uploaded it, so it may be equal to another object by chance
	at  time.Time

	deleted deletion // that it was last matched with, if any
}

// deletion is the delete of an object that may have been renamed.
type deletion struct {
	bucket string
	seq    uint64
	content
	at time.Time
}

// mayReencrypt reports whether w may be a copy of a deleted object that got another ETag, because one
// of the two is encrypted. Only the size shows that, so each copy stands for one delete.
func (w *write) mayReencrypt(d deletion) bool {
	return w.near(d) && (w.deleted.seq == 0 || w.deleted.bucket == d.bucket && w.deleted.seq == d.seq)
}

// near reports whether w is a copy with data from about the time of a delete.
func (w *write) near(d deletion) bool {
	return !w.put && w.size > 0 && d.at.Sub(w.at).Abs() <= maxApart
}

func (w *write) contents() []content {
	if w.put {
		return []content{w.content}
	}
	return []content{w.content, {size: w.size}}
}

// add replaces the write of a key.
func (c *candidates) add(e *metadata.FeedEntry) {
	w := &write{key: e.Key, seq: e.Seq, content: content{e.Size, e.ETag}, at: e.Time}
	w.put = e.Type == metadata.ChangePut && e.Origin.Cause != metadata.CauseCopy
	if copied := c.copyAt(e.Key); copied != nil && w.put { // it may be an append
		copied.seq = e.Seq
		return
	}
	c.remove(e.Key, e.Seq)
	if w.put && w.size == 0 {
		return
	}
	if c.recent.byKey == nil || len(c.recent.byKey) >= maxCandidates {
		c.older, c.recent = c.recent, generation{map[string]*write{}, map[content][]*write{}}
	}
	c.recent.byKey[w.key] = w
	for _, id := range w.contents() {
		same := c.recent.byContent[id]
		c.recent.byContent[id] = append(same[max(0, len(same)+1-maxSameContent):], w)
	}
}

// copyAt returns the write of a key, unless it is a plain upload.
func (c *candidates) copyAt(key string) *write {
	if w := cmp.Or(c.recent.byKey[key], c.older.byKey[key]); w != nil && !w.put {
		return w
	}
	return nil
}

// remove forgets the write of a key, unless it is newer than a change number.
func (c *candidates) remove(key string, through uint64) {
	for _, g := range []generation{c.recent, c.older} {
		w := g.byKey[key]
		if w == nil || w.seq > through {
			continue
		}
		delete(g.byKey, key)
		for _, id := range w.contents() {
			if g.byContent[id] = slices.DeleteFunc(g.byContent[id], func(other *write) bool { return other == w }); len(g.byContent[id]) == 0 {
				delete(g.byContent, id)
			}
		}
	}
}

// take returns a write that may be a copy of an object that was deleted in its bucket, or nil. A copy
// keeps the ETag unless one of the two has several parts or is encrypted.
func (c *candidates) take(d deletion) *write {
	sized := content{size: d.size}
	if w := c.match(d, d.content, func(*write) bool { return true }); w != nil {
		return w
	}
	return c.match(d, sized, func(w *write) bool { return strings.Contains(w.etag+d.etag, "-") || w.mayReencrypt(d) })
}

// hasCopy reports whether a write may be a copy of an object that was deleted in another bucket.
func (c *candidates) hasCopy(d deletion) bool {
	return c.match(d, d.content, func(w *write) bool { return w.near(d) }) != nil ||
		c.match(d, content{size: d.size}, func(w *write) bool { return w.mayReencrypt(d) }) != nil
}

// match returns an accepted write with some content, or nil. Equal writes take turns, the latest first.
func (c *candidates) match(d deletion, id content, accept func(*write) bool) *write {
	for _, g := range []generation{c.recent, c.older} {
		same := g.byContent[id]
		for i, w := range slices.Backward(same) {
			if accept(w) {
				copy(same[1:i+1], same[:i])
				same[0], w.deleted = w, d
				return w
			}
		}
	}
	return nil
}
