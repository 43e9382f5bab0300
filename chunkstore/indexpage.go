package chunkstore

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

const (
	// pageRows is the maximum number of rows in a page. A page with fewer than minPageRows rows is merged with a
	// neighbor, because the fixed overhead of a page is too large for so few rows.
	pageRows    = 256
	minPageRows = pageRows / 4
	// rowPadding is the number of bytes that follow the rows of a page, so that any value can be read with one
	// 64-bit load.
	rowPadding = 8
)

// page is a sorted, non-empty section of a drive's in-memory index of chunks. It has one row for each chunk;
// indexrow.go defines the columns, of which the first few form the key (the chunk ID). A column's base is its
// lowest value when the page was built. Each value is stored as its difference from the base, in as many bits as
// the column's largest difference needs. All rows have the same length, so a page can be searched and changed
// without unpacking it.
//
// A long chunk is stored on the drive as several pieces of eight blocks. Each row has a table, a byte string that
// encodes the positions of those pieces. Tables vary in length, so they are stored apart from the rows.
type page struct {
	packed []byte
	tables []byte // the encoded tables of all rows, concatenated in row order
	first  key
	base   [columns]uint64
	offset [columns + 1]uint16 // bit offset of each column within a row
	count  int32
}

// newPage packs rows, which must be sorted.
func newPage(rows []row) *page {
	p := &page{first: *rows[0].key(), base: rows[0].values, count: int32(len(rows))}
	highest, tables := p.base, 0
	for i := range rows {
		for c, v := range &rows[i].values {
			p.base[c], highest[c] = min(p.base[c], v), max(highest[c], v)
		}
		tables += len(rows[i].table)
	}
	for c := range columns {
		p.offset[c+1] = p.offset[c] + uint16(bits.Len64(highest[c]-p.base[c]))
	}
	stride := p.stride()
	p.packed, p.tables = newBytes(len(rows)*stride+rowPadding), newBytes(tables)[:0]
	for i := range rows {
		p.pack(p.packed[i*stride:], &rows[i])
		p.tables = append(p.tables, rows[i].table...)
	}
	return p
}

// newPages packs sorted rows into as few pages as possible, with about the same number of rows in each.
func newPages(rows []row) (pages []*page) {
	for n := (len(rows) + pageRows - 1) / pageRows; n > 0; n-- {
		length := len(rows) / n
		pages, rows = append(pages, newPage(rows[:length])), rows[length:]
	}
	return pages
}

// newBytes returns a slice of n bytes. The Go allocator rounds sizes up, and the slice's capacity includes that
// extra space.
func newBytes(n int) []byte { return slices.Grow([]byte(nil), n)[:n] }

// splice replaces b[from:to] by insert. Unlike slices.Replace, it reallocates b when necessary to keep the unused
// capacity small.
func splice(b []byte, from, to int, insert []byte) []byte {
	n := len(b) - (to - from) + len(insert)
	if n <= cap(b) && n >= cap(b)-cap(b)/8-16 {
		return slices.Replace(b, from, to, insert...)
	}
	return append(append(append(newBytes(n)[:0], b[:from]...), insert...), b[to:]...)
}

func (p *page) len() int { return int(p.count) }

// stride is the length of a row in bytes.
func (p *page) stride() int { return int(p.offset[columns]+7) / 8 }

func (p *page) width(column int) uint { return uint(p.offset[column+1] - p.offset[column]) }

// pack encodes r at the start of b. Each value of r must be representable with its column's base and width. pack
// may also clear up to rowPadding bytes after the row.
func (p *page) pack(b []byte, r *row) {
	var word uint64
	var used uint
	for c, v := range &r.values {
		v -= p.base[c]
		word |= v << used
		if used += p.width(c); used >= 64 {
			binary.LittleEndian.PutUint64(b, word)
			used -= 64
			b, word = b[8:], v>>(p.width(c)-used)
		}
	}
	binary.LittleEndian.PutUint64(b, word)
}

// value returns the value of row i in the given column.
func (p *page) value(i, column int) uint64 { return p.unpack(p.packed[i*p.stride():], column) }

// unpack is like value, but for the packed row at the start of b.
func (p *page) unpack(b []byte, column int) uint64 {
	at, shift, width := p.offset[column]/8, uint(p.offset[column]%8), p.width(column)
	v := binary.LittleEndian.Uint64(b[at:]) >> shift
	if shift+width > 64 {
		v |= uint64(b[at+8]) << (64 - shift)
	}
	return p.base[column] + v&(1<<width-1)
}

// read sets r.values to the values of row i. It does not change r.table.
func (p *page) read(i int, r *row) {
	b := p.packed[i*p.stride():]
	for c := range columns {
		r.values[c] = p.unpack(b, c)
	}
}

func (p *page) key(i int) (k key) {
	for c := range k {
		k[c] = p.value(i, c)
	}
	return k
}

// tableRange returns where the table of row i is in p.tables.
func (p *page) tableRange(i int) (from, to int) {
	if len(p.tables) == 0 {
		return 0, 0
	}
	for before := range i {
		from += int(p.value(before, colTableSize))
	}
	return from, from + int(p.value(i, colTableSize))
}

// search returns the row at which k is found or would be inserted.
func (p *page) search(k *key) (i int, found bool) {
	stride := p.stride()
	for end := p.len(); i < end; {
		middle, order := (i+end)/2, 0
		for c := 0; c < keyColumns && order == 0; c++ {
			order = cmp.Compare(p.unpack(p.packed[middle*stride:], c), k[c])
		}
		switch {
		case order == 0:
			return middle, true
		case order < 0:
			i = middle + 1
		default:
			end = middle
		}
	}
	return i, false
}

// appendRows unpacks all rows of the page and appends them to rows. Their tables share memory with the page.
func (p *page) appendRows(rows []row) []row {
	rows = slices.Grow(rows, p.len())
	for c := (cursor{pages: []*page{p}}); c.next(); {
		rows = append(rows, c.row)
	}
	return rows
}

// insert inserts r as row i and reports whether it did. It fails if the page is full or a value does not fit its
// column.
func (p *page) insert(i int, r *row) bool {
	if p.len() == pageRows {
		return false
	}
	for c, v := range &r.values {
		if v < p.base[c] || (v-p.base[c])>>p.width(c) != 0 {
			return false
		}
	}
	if len(r.table) > 0 {
		at := len(p.tables)
		if i < p.len() {
			at, _ = p.tableRange(i)
		}
		p.tables = splice(p.tables, at, at, r.table)
	}
	var b [columns*8 + rowPadding]byte
	p.pack(b[:], r)
	p.packed = splice(p.packed, i*p.stride(), i*p.stride(), b[:p.stride()])
	p.count++
	p.first = p.key(0)
	return true
}

// delete removes row i, which must not be the only one.
func (p *page) delete(i int) {
	if p.value(i, colTableSize) > 0 {
		from, to := p.tableRange(i)
		p.tables = splice(p.tables, from, to, nil)
	}
	p.packed = splice(p.packed, i*p.stride(), (i+1)*p.stride(), nil)
	p.count--
	p.first = p.key(0)
}

// each calls f with every chunk.
func (p *page) each(f func(e entry, table []place)) {
	for c := (cursor{pages: []*page{p}}); c.next(); {
		e := c.row.entry()
		f(e, tableOf(e, c.row.table))
	}
}

// tableOf decodes the table of a chunk.
func tableOf(e entry, encoded []byte) []place {
	if e.pieces == 0 {
		return nil
	}
	table := make([]place, e.pieces)
	decodeTable(table, encoded, e.at)
	return table
}

// cursor iterates over the rows of a list of pages. It sets each element of pages to nil after reading it, so that
// the page can be garbage-collected.
type cursor struct {
	pages  []*page
	row    row // the current row
	done   int // number of rows of pages[0] that have been read
	tables int // total size of the tables of those rows, in bytes
}

// next moves to the next row, and reports whether there is one.
func (c *cursor) next() bool {
	if len(c.pages) > 0 && c.done == c.pages[0].len() {
		c.pages[0] = nil
		c.pages, c.done, c.tables = c.pages[1:], 0, 0
	}
	if len(c.pages) == 0 {
		return false
	}
	p := c.pages[0]
	p.read(c.done, &c.row)
	c.row.table = p.tables[c.tables:][:c.row.values[colTableSize]]
	c.done, c.tables = c.done+1, c.tables+len(c.row.table)
	return true
}
