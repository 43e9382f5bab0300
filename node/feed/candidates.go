package feed

import (
	"cmp"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Limits of candidates.
const (
	maxCandidates  = 20_000 // in each of two generations
	maxSameContent = 1000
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
}

func (w *write) contents() []content {
	if w.put {
		return []content{w.content}
	}
	return []content{w.content, {size: w.size}}
}

// add replaces the write of a key.
func (c *candidates) add(e *metadata.FeedEntry) {
	w := &write{e.Key, e.Seq, content{e.Size, e.ETag}, e.Type == metadata.ChangePut}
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

// hasCopy reports whether a write other than a plain upload has exactly this content.
func (c *candidates) hasCopy(id content) bool {
	copied := func(w *write) bool { return !w.put }
	return slices.ContainsFunc(c.recent.byContent[id], copied) || slices.ContainsFunc(c.older.byContent[id], copied)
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

// take returns a write that may be a copy of a deleted object, or nil. Equal writes take turns, the latest
// first. A copy keeps the ETag unless one of the two has several parts.
func (c *candidates) take(deleted content) *write {
	for _, id := range []content{deleted, {size: deleted.size}} {
		for _, g := range []generation{c.recent, c.older} {
			same := g.byContent[id]
			for i, w := range slices.Backward(same) {
				if w.content == deleted || strings.Contains(w.etag+deleted.etag, "-") {
					copy(same[1:i+1], same[:i])
					same[0] = w
					return w
				}
			}
		}
	}
	return nil
}
