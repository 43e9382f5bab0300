package chunkstore

import (
	"cmp"
	"encoding/binary"

	"github.com/partstore/partstore/internal/layout"
)

// The columns of the index. The first four are the chunk ID, split so that neighboring IDs differ
// little in each.
const (
	colIncarnation = iota
	colTime
	colCounter
	colIndex
	colSequence
	colSegment
	colUnit
	colSize
	colLabelSize
	colTableSize
	columns

	keyColumns = colSequence
)

// key is a chunk ID in columns. Keys have the order of ChunkID.Compare.
type key [keyColumns]uint64

func keyOf(id layout.ChunkID) key {
	high, low := binary.BigEndian.Uint64(id.Attempt[:8]), binary.BigEndian.Uint64(id.Attempt[8:])
	return key{high >> 32, high<<32>>16 | low>>48, low << 16 >> 16, uint64(id.Index)}
}

func (k *key) id() (id layout.ChunkID) {
	binary.BigEndian.PutUint64(id.Attempt[:8], k[colIncarnation]<<32|k[colTime]>>16)
	binary.BigEndian.PutUint64(id.Attempt[8:], k[colTime]<<48|k[colCounter])
	id.Index = uint8(k[colIndex])
	return id
}

func (k *key) compare(o *key) int {
	for c := range k {
		if k[c] != o[c] {
			return cmp.Compare(k[c], o[c])
		}
	}
	return 0
}

// row is a chunk in columns.
type row struct {
	values [columns]uint64
	table  []byte // see encodeTable
}

func rowOf(e entry, table []place) row {
	r := row{table: encodeTable(table, e.at)}
	*r.key() = keyOf(e.id)
	r.values[colSequence] = e.sequence
	r.values[colSegment], r.values[colUnit] = uint64(e.at.segment), uint64(e.at.unit)
	r.values[colSize], r.values[colLabelSize] = uint64(e.size), uint64(e.labelSize)
	r.values[colTableSize] = uint64(len(r.table))
	return r
}

func (r *row) key() *key { return (*key)(r.values[:keyColumns]) }

func (r *row) entry() entry {
	v := &r.values
	size := int64(v[colSize])
	return entry{
		header{r.key().id(), int(v[colLabelSize]), piecesOf(size), size, v[colSequence]},
		place{uint32(v[colSegment]), uint32(v[colUnit])},
	}
}

// piecesOf is the only number of pieces that header.valid accepts for a size.
func piecesOf(size int64) int { return int(max(size-1, 0) / (pieceBlocks * layout.BlockSize)) }

// Flags in the first number of a gap in an encoded table.
const (
	gapAfterRun = 1 << iota // the length of the run follows
	gapJumps                // the number is a unit, and the difference of the segments follows
	gapFlagBits = iota
)

// encodeTable lists the gaps between a chunk's pieces as varints, from the record backwards.
// Pieces that lie directly before their successor form a run, so a chunk without gaps takes no bytes.
func encodeTable(table []place, record place) (b []byte) {
	next, run := record, uint64(0)
	for i := len(table) - 1; i >= 0; next, i = table[i], i-1 {
		p := table[i]
		gap := int64(next.unit) - int64(p.unit) - pieceUnits
		jumps := p.segment != next.segment || gap < 0
		if !jumps && gap == 0 {
			run++
			continue
		}
		first := uint64(gap) << gapFlagBits
		if jumps {
			first = uint64(p.unit)<<gapFlagBits | gapJumps
		}
		b = binary.AppendUvarint(b, first|min(run, 1)*gapAfterRun)
		if run > 0 {
			b = binary.AppendUvarint(b, run)
		}
		if jumps {
			b = binary.AppendUvarint(b, uint64(next.segment-p.segment))
		}
		run = 0
	}
	return b
}

// decodeTable fills table, which has the length of the one that was encoded.
func decodeTable(table []place, b []byte, record place) {
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[max(n, 0):]
		return v
	}
	at, left := record, len(table)
	fillRun := func(run uint64) {
		for ; run > 0 && left > 0; run-- {
			at.unit -= pieceUnits
			left--
			table[left] = at
		}
	}
	for len(b) > 0 && left > 0 {
		first := number()
		if first&gapAfterRun != 0 {
			fillRun(number())
		}
		if units := uint32(first >> gapFlagBits); first&gapJumps != 0 {
			at = place{at.segment - uint32(number()), units + pieceUnits}
		} else {
			at.unit -= units
		}
		fillRun(1)
	}
	fillRun(uint64(left))
}
