package chunkstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments, in which positions and lengths are counted in units of 4 KiB. Each
// block of a chunk is stored as a frame: the payload followed by a checksum. A chunk is stored as zero or more
// pieces of pieceBlocks frames each, followed by one record. The record holds the remaining frames and a tail. The
// tail consists of a table of the pieces' positions, the chunk's label (opaque metadata from the caller) and a
// header. doc.go has diagrams.
//
// These constants are part of the on-disk format and must not change. A new format needs a new version number.
const (
	headerMagic   = "PSCK"
	formatVersion = 2
	headerSize    = 64

	unitSize    = vfs.Align // everything in a segment starts at a multiple of unitSize
	pieceBlocks = 8
	pieceSize   = pieceBlocks * MaxFrameSize
	pieceUnits  = (pieceSize + unitSize - 1) / unitSize
	maxPieces   = 1 << 14
	placeSize   = 8

	tableNumber = LabelNumber - 1 // used instead of a block number in the checksum of the table
)

// maxRecordUnits is the length of the longest possible record, in units.
const maxRecordUnits = (pieceSize + maxPieces*placeSize + ChecksumSize + MaxLabelSize + ChecksumSize + headerSize + unitSize - 1) / unitSize

// place is the position of a piece or record: a segment number, and an offset in that segment in units.
type place struct{ segment, unit uint32 }

func (p place) offset() int64 { return int64(p.unit) * unitSize }

// header describes a chunk. It is stored in the last headerSize bytes of the chunk's record.
type header struct {
	id        layout.ChunkID
	labelSize int
	pieces    int   // number of full pieces that precede the record
	size      int64 // payload bytes
	sequence  uint64
}

// rest returns the number of payload bytes that are stored in the record rather than in pieces.
func (h header) rest() int64 { return h.size - int64(h.pieces)*pieceBlocks*layout.BlockSize }

// frames returns the size of the frames in the record, in bytes.
func (h header) frames() int64 { return framesSize(h.rest()) }

// tail returns the size of the record's table, label and header, in bytes.
func (h header) tail() int64 {
	return int64(h.pieces)*placeSize + ChecksumSize + int64(h.labelSize) + ChecksumSize + headerSize
}

// units returns the length of the record in units.
func (h header) units() uint32 {
	return uint32((h.frames() + h.tail() + unitSize - 1) / unitSize)
}

// valid reports whether the sizes in h are within their limits and consistent with each other.
func (h header) valid() bool {
	return h.size >= 0 && h.pieces >= 0 && h.pieces <= maxPieces && h.labelSize >= 0 && h.labelSize <= MaxLabelSize &&
		h.size <= (maxPieces+1)*pieceBlocks*layout.BlockSize &&
		h.rest() >= 0 && h.rest() <= pieceBlocks*layout.BlockSize && (h.rest() > 0 || h.pieces == 0)
}

// encode writes the header to b, for a record that starts at the given unit. salt is a random value that
// identifies the record's segment. The checksum covers the unit and the salt. A copy of the header at another
// position, or stale data from a deleted segment, therefore fails verification.
func (h header) encode(b []byte, salt uint64, unit uint32) {
	clear(b[:headerSize])
	copy(b, headerMagic)
	b[4] = formatVersion
	b[5] = h.id.Index
	binary.LittleEndian.PutUint16(b[6:], uint16(h.labelSize))
	copy(b[8:], h.id.Attempt[:])
	binary.LittleEndian.PutUint64(b[24:], uint64(h.size))
	binary.LittleEndian.PutUint64(b[32:], h.sequence)
	binary.LittleEndian.PutUint32(b[40:], uint32(h.pieces))
	binary.LittleEndian.PutUint32(b[60:], placedSum(b[:60], salt, unit))
}

// decodeHeader returns the fields of a header without verifying them.
func decodeHeader(b []byte) header {
	return header{
		id:        layout.ChunkID{Attempt: layout.AttemptID(b[8:24]), Index: b[5]},
		labelSize: int(binary.LittleEndian.Uint16(b[6:])),
		size:      int64(binary.LittleEndian.Uint64(b[24:])),
		sequence:  binary.LittleEndian.Uint64(b[32:]),
		pieces:    int(binary.LittleEndian.Uint32(b[40:])),
	}
}

// parseHeader parses and verifies b, the header of a record. The argument `last` is the position of the record's
// last unit, which contains the header. The result `first` is the position of the record's first unit.
func parseHeader(b []byte, salt uint64, last uint32) (h header, first uint32, err error) {
	if len(b) != headerSize || string(b[:4]) != headerMagic {
		return header{}, 0, fmt.Errorf("no chunk header: %w", ErrCorrupt)
	}
	h = decodeHeader(b)
	if !h.valid() || h.units() > last+1 {
		return header{}, 0, fmt.Errorf("header has an unknown layout: %w", ErrCorrupt)
	}
	first = last + 1 - h.units()
	if placedSum(b[:60], salt, first) != binary.LittleEndian.Uint32(b[60:]) {
		return header{}, 0, fmt.Errorf("header checksum: %w", ErrCorrupt)
	}
	if b[4] != formatVersion {
		return header{}, 0, fmt.Errorf("chunk format %d, but this release reads format %d: %w", b[4], formatVersion, ErrUnavailable)
	}
	var again [headerSize]byte
	if h.encode(again[:], salt, first); again != [headerSize]byte(b) {
		return header{}, 0, fmt.Errorf("header has an unknown layout: %w", ErrCorrupt)
	}
	return h, first, nil
}

// appendTail appends the table and the label, each with its checksum, and zeros where the header will go.
func appendTail(dst []byte, seal Seal, table []place, label []byte) []byte {
	start := len(dst)
	dst = appendPlaces(dst, table)
	dst = seal.AppendChecksum(dst, tableNumber, dst[start:])
	dst = append(dst, label...)
	dst = seal.AppendChecksum(dst, LabelNumber, label)
	return append(dst, make([]byte, headerSize)...)
}

// parseTail parses and verifies the table and the label in b, the tail of a record. The returned label is a
// subslice of b.
func (h header) parseTail(b []byte) (table []place, label []byte, err error) {
	seal := NewSeal(h.id)
	size := h.pieces * placeSize
	if err := seal.verify("table", tableNumber, b[:size], b[size:]); err != nil {
		return nil, nil, err
	}
	label = b[size+ChecksumSize:][:h.labelSize:h.labelSize]
	if err := seal.verify("label", LabelNumber, label, b[size+ChecksumSize+h.labelSize:]); err != nil {
		return nil, nil, err
	}
	return parsePlaces(b[:size]), label, nil
}

func appendPlaces(dst []byte, places []place) []byte {
	for _, p := range places {
		dst = binary.LittleEndian.AppendUint32(dst, p.segment)
		dst = binary.LittleEndian.AppendUint32(dst, p.unit)
	}
	return dst
}

func parsePlaces(b []byte) []place {
	if len(b) < placeSize {
		return nil
	}
	places := make([]place, len(b)/placeSize)
	for i := range places {
		places[i] = place{binary.LittleEndian.Uint32(b[i*placeSize:]), binary.LittleEndian.Uint32(b[i*placeSize+4:])}
	}
	return places
}

// placedSum returns a checksum of b and of the position where b belongs. The position consists of the segment's
// salt (a random value that identifies the segment) and an offset in units.
func placedSum(b []byte, salt uint64, unit uint32) uint32 {
	var seed [12]byte
	binary.LittleEndian.PutUint64(seed[0:], salt)
	binary.LittleEndian.PutUint32(seed[8:], unit)
	return crc32.Update(checksum(seed[:]), castagnoli, b)
}

// blockCount returns the number of blocks in a chunk of size payload bytes.
func blockCount(size int64) int64 {
	return size/layout.BlockSize + min(1, size%layout.BlockSize)
}

// framesSize returns the total size of the frames that hold size payload bytes.
func framesSize(size int64) int64 { return size + blockCount(size)*ChecksumSize }
