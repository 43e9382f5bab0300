package chunkstore

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"
)

// gathering builds the index of a drive that is being opened. Records are appended to the pages
// in any order and then sorted in place, so it needs no more memory than the finished index.
// Inserting each record at its position would be slow for a rebuilt drive, whose records are in
// no particular order.
type gathering struct{ index }

func (g *gathering) add(c foundChunk) {
	if g.count%pageEntries == 0 {
		g.pages = append(g.pages, make([]packed, pageEntries))
	}
	*g.at(g.count) = pack(c.entry)
	g.count++
	if len(c.table) > 0 {
		if g.tables == nil {
			g.tables = map[uint64][]place{}
		}
		g.tables[c.sequence] = c.table
	}
}

func (g *gathering) at(i int) *packed { return &g.pages[i/pageEntries][i%pageEntries] }

// Len implements sort.Interface.
func (g *gathering) Len() int { return g.count }

// Swap implements sort.Interface.
func (g *gathering) Swap(i, j int) {
	a, b := g.at(i), g.at(j)
	*a, *b = *b, *a
}

// Less implements sort.Interface. The order is that of ChunkID.Compare, and the newest record
// of a chunk comes first.
func (g *gathering) Less(i, j int) bool {
	a, b := g.at(i), g.at(j)
	for at := 0; at < len(a.id.Attempt); at += 8 {
		if x, y := binary.BigEndian.Uint64(a.id.Attempt[at:]), binary.BigEndian.Uint64(b.id.Attempt[at:]); x != y {
			return x < y
		}
	}
	return cmp.Or(cmp.Compare(a.id.Index, b.id.Index), cmp.Compare(b.sequence, a.sequence)) < 0
}

// finish returns the index, with the newest record of each chunk. An interrupted move or
// replacement leaves older records too; finish returns the tombstones that these need.
func (g *gathering) finish() (x index, older []tombstone) {
	sort.Sort(g)
	kept := 0
	var previous packed
	for i := range g.count {
		p := *g.at(i)
		switch {
		case i == 0 || p.id != previous.id:
			*g.at(kept) = p
			kept++
		case p.sequence != previous.sequence: // a footer may list a record twice
			older = append(older, tombstone{p.id, p.at.segment, p.sequence})
			delete(g.tables, p.sequence)
		}
		previous = p
	}
	full, rest := kept/pageEntries, kept%pageEntries
	pages := slices.Clone(g.pages[:full])
	if rest > 0 {
		pages = append(pages, slices.Clone(g.pages[full][:rest]))
	}
	return index{pages: pages, count: kept, tables: g.tables}, older
}
