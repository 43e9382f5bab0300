package chunkstore

import (
	"cmp"
	"container/heap"
	"slices"
)

// gatherRows is how many records are sorted at a time.
const gatherRows = 16 << 10

// gathering builds the index of a drive that is being opened. Records arrive in any order. They
// are sorted and packed in batches, which are then merged, so it needs little more memory than the
// finished index. Inserting each record at its position would be slow for a rebuilt drive.
type gathering struct {
	batch  []row
	order  []*row
	sorted [][]*page // each has any ID at most once
	out    pageBuilder
}

func (g *gathering) add(c foundChunk) {
	if g.batch = append(g.batch, rowOf(c.entry, c.table)); len(g.batch) == gatherRows {
		g.sortBatch()
	}
}

// addSorted adds the pages of another index, and takes them over.
func (g *gathering) addSorted(pages []*page) { g.sorted = append(g.sorted, pages) }

func (g *gathering) sortBatch() {
	for i := range g.batch {
		g.order = append(g.order, &g.batch[i])
	}
	slices.SortFunc(g.order, func(a, b *row) int { return a.key().compare(b.key()) })
	for _, r := range g.order {
		g.out.add(r)
	}
	g.addSorted(g.out.take())
	g.batch, g.order = g.batch[:0], g.order[:0]
}

// finish returns the index, with the newest record of each chunk. An interrupted move or
// replacement leaves older records too; finish returns the tombstones that these need.
func (g *gathering) finish() (x index, older []tombstone) {
	g.sortBatch()
	var inputs cursorHeap
	for _, pages := range g.sorted {
		if c := (&cursor{pages: pages}); c.next() {
			inputs = append(inputs, c)
		}
	}
	g.batch, g.order, g.sorted = nil, nil, nil
	for heap.Init(&inputs); len(inputs) > 0; {
		c := inputs[0]
		if p := c.pages[0]; c.done == 1 && inputs.precedesOthers(p) && g.out.addPage(p) {
			c.done = p.len()
		} else {
			g.out.add(&c.row)
		}
		if c.next() {
			heap.Fix(&inputs, 0)
		} else {
			heap.Pop(&inputs)
		}
	}
	x.pages = g.out.take()
	for _, p := range x.pages {
		x.count += p.len()
	}
	slices.SortFunc(g.out.older, func(a, b tombstone) int { return cmp.Compare(a.sequence, b.sequence) })
	return x, slices.Compact(g.out.older)
}

// cursorHeap has the cursor with the lowest key first.
type cursorHeap []*cursor

func (h cursorHeap) Len() int           { return len(h) }
func (h cursorHeap) Less(i, j int) bool { return h[i].row.key().compare(h[j].row.key()) < 0 }
func (h cursorHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursorHeap) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursorHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// precedesOthers reports whether all of p comes before the rows of every cursor but the first.
func (h cursorHeap) precedesOthers(p *page) bool {
	last := p.key(p.len() - 1)
	return !slices.ContainsFunc(h[1:min(3, len(h))], func(c *cursor) bool { return c.row.key().compare(&last) <= 0 })
}

// builtPageBytes is a size that Go allocates without rounding up.
const builtPageBytes = 3072

// pageBuilder packs rows that arrive in order. Of those with the same ID, it keeps the newest.
type pageBuilder struct {
	pages   []*page
	pending []row
	stride  int         // of the last page, and so probably of the next
	older   []tombstone // for the rows that it did not keep
}

func (b *pageBuilder) add(r *row) {
	if last := b.lastWith(r.key()); last != nil {
		old := *r
		if r.values[colSequence] > last.values[colSequence] {
			old, *last = *last, *r
		}
		if e := old.entry(); e.sequence != last.values[colSequence] { // a footer may list a record twice
			b.older = append(b.older, tombstone{e.id, e.at.segment, e.sequence})
		}
		return
	}
	if b.pending = append(b.pending, *r); len(b.pending) == pageRows+minPageRows {
		n := min(pageRows, (builtPageBytes-rowPadding)/max(b.stride, 1))
		p := newPage(b.pending[:n])
		b.pages, b.pending, b.stride = append(b.pages, p), slices.Delete(b.pending, 0, n), p.stride()
	}
}

// lastWith returns the last row if it has that key.
func (b *pageBuilder) lastWith(k *key) *row {
	if n := len(b.pending); n > 0 && *b.pending[n-1].key() == *k {
		return &b.pending[n-1]
	}
	return nil
}

// addPage adds a page without repacking it, unless that would leave a short page. No later row may
// have one of its IDs.
func (b *pageBuilder) addPage(p *page) bool {
	if n := len(b.pending); p.len() < minPageRows || n > 0 && n < minPageRows || b.lastWith(&p.first) != nil {
		return false
	}
	b.pages = append(b.take(), p)
	return true
}

// take returns the pages, and starts again.
func (b *pageBuilder) take() []*page {
	pages := append(b.pages, newPages(b.pending)...)
	b.pages, b.pending = nil, b.pending[:0]
	return pages
}
