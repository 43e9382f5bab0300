package chunkstore

import (
	"cmp"
	"container/heap"
	"slices"
)

// This file builds the in-memory index of chunks while a drive is being opened. The index is a sorted list of
// compressed pages, in which each chunk is one row and the chunk ID is the row's key (see indexpage.go).
//
// The input is the records found on the drive. A record is the on-disk structure that commits a chunk, and is not
// a part record of the registry. Moving or replacing a chunk writes a new record and then deletes the old one, so
// a crash can leave two records of a chunk. The one with the higher sequence number is the newer.

// sortBatchRows is how many records an indexBuilder sorts at a time.
const sortBatchRows = 16 << 10

// indexBuilder builds the index from records that arrive in any order. It sorts them in batches, compresses each
// batch into pages, and finally merges the batches. Only one batch is uncompressed at a time, so the builder needs
// little more memory than the finished index. Inserting each record into the index separately would be slow if the
// records are not in ID order, as on a drive that was filled by healing.
type indexBuilder struct {
	batch  []row
	order  []*row
	sorted [][]*page // the pages of each sorted batch; IDs are unique within a batch
	out    pageBuilder
}

func (g *indexBuilder) add(c foundChunk) {
	if g.batch = append(g.batch, rowOf(c.entry, c.table)); len(g.batch) == sortBatchRows {
		g.sortBatch()
	}
}

// addSorted adds pages that are already sorted. The builder takes ownership of them.
func (g *indexBuilder) addSorted(pages []*page) { g.sorted = append(g.sorted, pages) }

func (g *indexBuilder) sortBatch() {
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

// finish returns the index, which has the newest record of each chunk. It also returns tombstones (deletion
// markers) for the older records, which the caller must write to the drive.
func (g *indexBuilder) finish() (x index, older []tombstone) {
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

// cursorHeap is a min-heap of cursors, ordered by the key of their current row.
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

// precedesOthers reports whether all rows of p sort before the current row of every cursor except h[0]. It checks
// only h[1] and h[2], the children of the heap's root, because one of them has the smallest row of those cursors.
func (h cursorHeap) precedesOthers(p *page) bool {
	last := p.key(p.len() - 1)
	return !slices.ContainsFunc(h[1:min(3, len(h))], func(c *cursor) bool { return c.row.key().compare(&last) <= 0 })
}

// builtPageBytes is the target size of a page's packed rows, in bytes. It is one of the sizes that the Go
// allocator rounds allocations up to, so no memory is lost to rounding.
const builtPageBytes = 3072

// pageBuilder builds pages from rows that arrive in key order. Of several rows with the same chunk ID, it keeps
// the one with the highest sequence number.
type pageBuilder struct {
	pages   []*page
	pending []row
	stride  int         // bytes per row in the last page, used as an estimate for the next page
	older   []tombstone // deletion markers for the records whose rows were not kept
}

func (b *pageBuilder) add(r *row) {
	if last := b.lastWith(r.key()); last != nil {
		old := *r
		if r.values[colSequence] > last.values[colSequence] {
			old, *last = *last, *r
		}
		if e := old.entry(); e.sequence != last.values[colSequence] { // equal sequence numbers mean that the same record was found twice, and it must not be deleted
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

// lastWith returns the last pending row if its key is k, and otherwise nil.
func (b *pageBuilder) lastWith(k *key) *row {
	if n := len(b.pending); n > 0 && *b.pending[n-1].key() == *k {
		return &b.pending[n-1]
	}
	return nil
}

// addPage adds p as it is, without re-encoding its rows, and reports whether it did. Any pending rows are first
// packed into pages of their own. addPage refuses if it would create a page with fewer than minPageRows rows,
// either from p or from the pending rows. It also refuses if p starts with the ID of the last pending row. Rows
// that are added later must not have an ID that is in p.
func (b *pageBuilder) addPage(p *page) bool {
	if n := len(b.pending); p.len() < minPageRows || n > 0 && n < minPageRows || b.lastWith(&p.first) != nil {
		return false
	}
	b.pages = append(b.take(), p)
	return true
}

// take returns the pages of all rows so far, and empties the builder.
func (b *pageBuilder) take() []*page {
	pages := append(b.pages, newPages(b.pending)...)
	b.pages, b.pending = nil, b.pending[:0]
	return pages
}
