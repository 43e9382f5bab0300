package chunkstore

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// On a drive, a chunk consists of any number of pieces, which are groups of eight blocks, and one record. The
// record holds the chunk's last blocks and a header with the chunk's ID and size; it is unrelated to the part
// records of the registry. doc.go describes the format.

// entry is what the index stores about a chunk: the header of the chunk's record, and the record's position.
type entry struct {
	header
	at place // where the record begins
}

// index is the in-memory index of a drive's committed chunks, sorted by ID. It is a list of compressed pages
// (indexpage.go). Each chunk is one row of a page, and the row's key is the chunk ID (indexrow.go). An index is
// not safe for concurrent use; Disk.mu guards it.
type index struct {
	pages   []*page
	count   int
	scratch []row // reusable buffer for re-encoding pages
}

// search returns the position at which k is found or would be inserted: row i of x.pages[n].
func (x *index) search(k *key) (n, i int, found bool) {
	if len(x.pages) == 0 {
		return 0, 0, false
	}
	for end := len(x.pages); end-n > 1; {
		if middle := (n + end) / 2; x.pages[middle].first.compare(k) <= 0 {
			n = middle
		} else {
			end = middle
		}
	}
	i, found = x.pages[n].search(k)
	return n, i, found
}

func (x *index) find(id layout.ChunkID) (entry, bool) {
	k := keyOf(id)
	n, i, found := x.search(&k)
	if !found {
		return entry{}, false
	}
	var r row
	x.pages[n].read(i, &r)
	return r.entry(), true
}

// table returns the positions of a chunk's pieces. It returns nil if the chunk has no pieces, or if the chunk has
// been deleted, moved or replaced since e was looked up.
func (x *index) table(e entry) []place {
	if e.pieces == 0 {
		return nil
	}
	k := keyOf(e.id)
	n, i, found := x.search(&k)
	if !found || x.pages[n].value(i, colSequence) != e.sequence {
		return nil
	}
	from, to := x.pages[n].tableRange(i)
	return tableOf(e, x.pages[n].tables[from:to])
}

// put adds a chunk, replacing any entry with the same ID. table has the positions of the chunk's pieces. e.header
// must be valid.
func (x *index) put(e entry, table []place) {
	r := rowOf(e, table)
	n, i, found := x.search(r.key())
	if found {
		x.remove(e.id)
		n, i, _ = x.search(r.key())
	}
	x.count++
	if len(x.pages) == 0 {
		x.pages = []*page{newPage([]row{r})}
		return
	}
	if x.pages[n].insert(i, &r) {
		return
	}
	rows := slices.Insert(x.pages[n].appendRows(x.scratch), i, r)
	defer x.reuse(rows)
	if len(rows) <= pageRows {
		x.pages[n] = newPage(rows)
		return
	}
	// The page is full, so split it. Each coordinator creates chunk IDs in ascending order, so an insert near the
	// end of a page is likely to be followed by inserts of higher IDs. Those will go into the second of the two
	// new pages, so in that case leave the first one nearly full.
	cut := pageRows / 2
	if i >= pageRows-pageRows/8 {
		cut = pageRows - pageRows/8
	}
	x.pages = slices.Replace(x.pages, n, n+1, newPage(rows[:cut]), newPage(rows[cut:]))
}

// reuse keeps the memory of rows as x.scratch.
func (x *index) reuse(rows []row) {
	clear(rows)
	x.scratch = rows[:0]
}

func (x *index) remove(id layout.ChunkID) {
	k := keyOf(id)
	n, i, found := x.search(&k)
	if !found {
		return
	}
	x.count--
	if x.pages[n].len() == 1 {
		x.pages = slices.Delete(x.pages, n, n+1)
		return
	}
	x.pages[n].delete(i)
	if x.pages[n].len() >= minPageRows || len(x.pages) == 1 {
		return
	}
	n = max(n-1, 0) // merge the short page with a neighbor
	rows := x.pages[n+1].appendRows(x.pages[n].appendRows(x.scratch))
	x.pages = slices.Replace(x.pages, n, n+2, newPages(rows)...)
	x.reuse(rows)
}

// searchAfter returns the position of the first key after k: row i of x.pages[n]. n is len(x.pages) if there is no
// such key.
func (x *index) searchAfter(k *key) (n, i int) {
	n, i, found := x.search(k)
	if found {
		i++
	}
	if n < len(x.pages) && i == x.pages[n].len() {
		return n + 1, 0
	}
	return n, i
}

// after returns up to limit entries with IDs after the given one, in order.
func (x *index) after(id layout.ChunkID, limit int) []entry {
	if limit <= 0 || len(x.pages) == 0 {
		return nil
	}
	k := keyOf(id)
	entries := make([]entry, 0, min(limit, x.count))
	var r row
	for n, i := x.searchAfter(&k); n < len(x.pages) && len(entries) < limit; n, i = n+1, 0 {
		for ; i < x.pages[n].len() && len(entries) < limit; i++ {
			x.pages[n].read(i, &r)
			entries = append(entries, r.entry())
		}
	}
	return entries
}

// all calls f for every chunk, in the order of their IDs.
func (x *index) all(f func(e entry, table []place)) {
	for _, p := range x.pages {
		p.each(f)
	}
}

// copyAfter finds the first row whose key is greater than the given key, and copies that row and the rest of its
// page into p. It reports whether there is such a row. If the given key is nil, it copies the whole first page.
func (x *index) copyAfter(last *key, p *page) bool {
	n, i := 0, 0
	if last != nil {
		n, i = x.searchAfter(last)
	}
	if n == len(x.pages) {
		return false
	}
	from := x.pages[n]
	if i > 0 {
		from = newPage(from.appendRows(nil)[i:])
	}
	packed, tables := append(p.packed[:0], from.packed...), append(p.tables[:0], from.tables...)
	*p = *from
	p.packed, p.tables = packed, tables
	return true
}

// indexPages iterates over copies of the pages of the index. Each copy is valid until the next one is yielded.
// d.mu is held only while a page is copied, so the index may change during the iteration. A chunk that stays in
// the index throughout is yielded exactly once.
func (d *Disk) indexPages(yield func(*page) bool) {
	var p page
	for last := (*key)(nil); ; last = new(p.key(p.len() - 1)) {
		d.mu.RLock()
		more := d.index.copyAfter(last, &p)
		d.mu.RUnlock()
		if !more || !yield(&p) {
			return
		}
	}
}
