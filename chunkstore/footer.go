package chunkstore

import (
	"encoding/binary"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments. Each chunk has one record, which holds its last blocks and its
// header. Any earlier blocks are stored in groups of eight, called pieces, and the record has a table of their
// positions.
//
// A footer lists the records in a segment, so that opening a store does not have to read the whole segment. A
// segment that has stopped growing ends with a final footer. While a segment grows, it gets interim footers, each
// of which lists the records since the previous one. A footer consists of a body, with one item for each record,
// and a fixed-size trailer called its end. Positions and lengths are in units of 4 KiB.
//
// These constants are part of the on-disk format, which doc.go describes.
const (
	footerMagic    = "PSSF"
	interimMagic   = "PSSI"
	footerItemSize = 44 // excluding the item's table of piece positions
)

// foundChunk is a chunk as a footer or a record describes it: the record's header and position (entry), and the
// positions of the chunk's pieces (table).
type foundChunk struct {
	entry
	table []place
}

// encodeFooter returns the final footer of a segment, padded to whole units. It must be written at the given unit.
func encodeFooter(chunks []foundChunk, s segmentHeader, unit uint32) []byte {
	return encodeIndex(footerMagic, chunks, s, 0, unit)
}

// encodeInterim returns an interim footer that lists the records between the offsets `start` and `unit`. The
// footer must be written at the offset `unit`.
func encodeInterim(chunks []foundChunk, s segmentHeader, start, unit uint32) []byte {
	return encodeIndex(interimMagic, chunks, s, start, unit)
}

// indexUnits returns the length, in units, of a footer that lists chunks.
func indexUnits(chunks []foundChunk) uint32 {
	size := headerSize
	for _, c := range chunks {
		size += footerItemSize + len(c.table)*placeSize
	}
	return uint32((size + unitSize - 1) / unitSize)
}

func encodeIndex(magic string, chunks []foundChunk, s segmentHeader, start, unit uint32) []byte {
	b := vfs.AlignedBuffer(int(indexUnits(chunks)) * unitSize)[:0]
	for _, c := range chunks {
		b = append(b, c.id.Attempt[:]...)
		b = append(b, c.id.Index, 0)
		b = binary.LittleEndian.AppendUint16(b, uint16(c.labelSize))
		b = binary.LittleEndian.AppendUint32(b, c.at.unit)
		b = binary.LittleEndian.AppendUint64(b, uint64(c.size))
		b = binary.LittleEndian.AppendUint64(b, c.sequence)
		b = binary.LittleEndian.AppendUint32(b, uint32(c.pieces))
		b = appendPlaces(b, c.table)
	}
	body := len(b)
	b = b[:cap(b)]
	end := b[len(b)-headerSize:]
	copy(end, magic)
	end[4] = formatVersion
	binary.LittleEndian.PutUint32(end[8:], uint32(len(chunks)))
	binary.LittleEndian.PutUint32(end[12:], uint32(body))
	binary.LittleEndian.PutUint32(end[16:], unit)
	binary.LittleEndian.PutUint32(end[20:], checksum(b[:body]))
	binary.LittleEndian.PutUint32(end[24:], start)
	binary.LittleEndian.PutUint32(end[60:], placedSum(end[:60], s.salt, unit))
	return b
}

// footerEnd is the decoded last headerSize bytes of a final or interim footer.
type footerEnd struct {
	chunks int
	body   int
	unit   uint32
	sum    uint32
	start  uint32 // for an interim footer, the offset from which it lists the segment's records
}

// parseFooterEnd parses and verifies b, the last headerSize bytes of a footer. The argument `units` is the
// position in the segment at which the footer ends. For a final footer, that is the length of the file.
func parseFooterEnd(magic string, b []byte, s segmentHeader, units uint32) (footerEnd, error) {
	if len(b) != headerSize || string(b[:4]) != magic {
		return footerEnd{}, fmt.Errorf("no footer: %w", ErrCorrupt)
	}
	e := footerEnd{
		chunks: int(binary.LittleEndian.Uint32(b[8:])),
		body:   int(binary.LittleEndian.Uint32(b[12:])),
		unit:   binary.LittleEndian.Uint32(b[16:]),
		sum:    binary.LittleEndian.Uint32(b[20:]),
		start:  binary.LittleEndian.Uint32(b[24:]),
	}
	if placedSum(b[:60], s.salt, e.unit) != binary.LittleEndian.Uint32(b[60:]) {
		return footerEnd{}, fmt.Errorf("checksum of the footer's end: %w", ErrCorrupt)
	}
	if b[4] != formatVersion {
		return footerEnd{}, fmt.Errorf("footer format %d, but this release reads format %d: %w", b[4], formatVersion, ErrUnavailable)
	}
	if want := uint64(e.unit) + uint64(e.body+headerSize+unitSize-1)/unitSize; want != uint64(units) {
		return footerEnd{}, fmt.Errorf("footer ends at unit %d of %d: %w", want, units, ErrCorrupt)
	}
	if magic == interimMagic && (e.start == 0 || e.start > e.unit) {
		return footerEnd{}, fmt.Errorf("interim footer at unit %d begins at %d: %w", e.unit, e.start, ErrCorrupt)
	}
	return e, nil
}

// footerItems is a footer body that parseFooterBody has verified. Its items are decoded one at a time, so that
// opening a drive does not allocate a list of chunks for each segment.
type footerItems struct {
	body    []byte
	count   int
	segment uint32
}

// parseFooterBody verifies the checksum and all items of the footer body b. The result shares memory with b.
func parseFooterBody(b []byte, end footerEnd, segment uint32) (footerItems, error) {
	if checksum(b) != end.sum || end.chunks > len(b)/footerItemSize {
		return footerItems{}, fmt.Errorf("checksum of the footer: %w", ErrCorrupt)
	}
	items := footerItems{b, end.chunks, segment}
	for range end.chunks {
		if len(b) < footerItemSize {
			return footerItems{}, fmt.Errorf("footer ends early: %w", ErrCorrupt)
		}
		e := parseFooterItem(b, segment)
		size := footerItemSize + e.pieces*placeSize
		if !e.valid() || size > len(b) || uint64(e.at.unit)+uint64(e.units()) > uint64(end.unit) {
			return footerItems{}, fmt.Errorf("footer has an invalid entry: %w", ErrCorrupt)
		}
		b = b[size:]
	}
	return items, nil
}

// parseFooterItem reads the item at the start of b, without its table.
func parseFooterItem(b []byte, segment uint32) entry {
	return entry{
		header: header{
			id:        layout.ChunkID{Attempt: layout.AttemptID(b[0:16]), Index: b[16]},
			labelSize: int(binary.LittleEndian.Uint16(b[18:])),
			size:      int64(binary.LittleEndian.Uint64(b[24:])),
			sequence:  binary.LittleEndian.Uint64(b[32:]),
			pieces:    int(binary.LittleEndian.Uint32(b[40:])),
		},
		at: place{segment, binary.LittleEndian.Uint32(b[20:])},
	}
}

// chunks yields the chunks in the order of the footer.
func (f footerItems) chunks(yield func(foundChunk) bool) {
	b := f.body
	for range f.count {
		e := parseFooterItem(b, f.segment)
		size := footerItemSize + e.pieces*placeSize
		if !yield(foundChunk{e, parsePlaces(b[footerItemSize:size])}) {
			return
		}
		b = b[size:]
	}
}
