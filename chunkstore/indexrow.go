package chunkstore

import (
	"cmp"
	"encoding/binary"

	"github.com/partstore/partstore/internal/layout"
)

// A drive's chunks are stored in numbered files called segments, in which offsets are counted in units of 4 KiB. A
// chunk consists of any number of pieces, which are groups of eight blocks, followed by one record with its last
// blocks and its header. This file converts a chunk's ID, size and positions to a row of the in-memory index, and
// back.

// The columns of the in-memory index, which has one row for each chunk. The first four columns are the components
// of the chunk ID. The index is divided into pages of consecutive rows (see indexpage.go). To save memory, a page
// stores each value as its difference from the lowest value that the column has in that page. The ID is split into
// components because neighboring IDs differ little in each component, which keeps those differences small.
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

// key is a chunk ID split into columns. Keys sort in the same order as ChunkID.Compare.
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

// row is the index entry of a chunk, split into columns.
type row struct {
	values [columns]uint64
	table  []byte // positions of the chunk's pieces; see encodeTable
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

// piecesOf returns the number of pieces in a chunk that has `size` bytes of payload. In the on-disk format, the
// size determines the number of pieces (see header.valid), so the index does not store that number.
func piecesOf(size int64) int { return int(max(size-1, 0) / (pieceBlocks * layout.BlockSize)) }

// The successor of a piece is the chunk's next piece or, for the last piece, the chunk's record. A piece has a gap
// if it does not lie directly before its successor. encodeTable encodes each gap as one to three varints. These
// flags are the low bits of the first varint. The remaining bits of that varint are the length of the gap in
// units, unless gapJumps is set.
const (
	// gapAfterRun means that a second varint follows. It counts the pieces without a gap that encodeTable has
	// skipped since it encoded the previous gap, or since it started.
	gapAfterRun = 1 << iota
	// gapJumps means that the piece is in a different segment from its successor, or lies after its successor. The
	// remaining bits of the first varint are then the piece's offset in its segment. A final varint holds the
	// successor's segment number minus the piece's segment number.
	gapJumps
	gapFlagBits = iota
)

// encodeTable compresses table, the positions of a chunk's pieces. It goes from the last piece to the first, and
// encodes only the gaps, as defined above. For a chunk that is stored contiguously, the result is therefore empty.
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

// decodeTable is the inverse of encodeTable. It fills table, which must have the same length as the original
// table.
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
