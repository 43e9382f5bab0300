package journal

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A record is the on-disk form of one change to a segmentLog, which stores a Raft log as a sequence of records in
// files called segments. A record is either an append, which contains the new log entries, or a removal. A removal
// contains no entries, and only gives the log's new first and last index.
//
//	offset  size  field
//	0       4     magic "PSRM"
//	4       4     CRC-32C of the following bytes, seeded with the segment's random salt
//	8       4     size of the record, without padding
//	12      8     first index of the log after the change, or 0 if the log is empty
//	20      8     last index of the log after the change
//	28      ...   entries: size of the data (4), index (8), term (8), type (1), envelope (9), data
//
// The envelope holds the entry's checksums; see envelope.go. Numbers are little-endian. The record is padded with
// zeros to a multiple of blockSize. Two records therefore never share a disk block, and an interrupted write
// cannot damage the previous record.
type record struct {
	first, last uint64
	entries     []*raft.Log
}

const (
	recordMagic      = "PSRM"
	recordHeaderSize = 28
	entryHeaderSize  = 21 + envelopeSize
	blockSize        = 4096
)

func entrySize(l *raft.Log) int { return entryHeaderSize + len(l.Data) }

// size returns the encoded size of r, including the padding.
func (r record) size() int {
	size := recordHeaderSize
	for _, l := range r.entries {
		size += entrySize(l)
	}
	return (size + blockSize - 1) / blockSize * blockSize
}

// encode returns the padded encoding of r. Each entry must already have its envelope.
func (r record) encode(salt uint32) []byte {
	b := make([]byte, 12, r.size())
	copy(b, recordMagic)
	b = binary.LittleEndian.AppendUint64(b, r.first)
	b = binary.LittleEndian.AppendUint64(b, r.last)
	for _, l := range r.entries {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(l.Data)))
		b = binary.LittleEndian.AppendUint64(b, l.Index)
		b = binary.LittleEndian.AppendUint64(b, l.Term)
		b = append(b, byte(l.Type))
		b = append(append(b, l.Extensions...), l.Data...)
	}
	binary.LittleEndian.PutUint32(b[8:], uint32(len(b)))
	binary.LittleEndian.PutUint32(b[4:], crc32.Update(salt, codec.Castagnoli, b[8:]))
	return b[:cap(b)]
}

// decodeRecord decodes the record at the start of b. ok is false if there is no intact record. The result shares
// memory with b.
func decodeRecord(b []byte, salt uint32) (r record, ok bool) {
	if len(b) < recordHeaderSize || string(b[:4]) != recordMagic {
		return r, false
	}
	size := int64(binary.LittleEndian.Uint32(b[8:]))
	if size < recordHeaderSize || size > int64(len(b)) || crc32.Update(salt, codec.Castagnoli, b[8:size]) != binary.LittleEndian.Uint32(b[4:]) {
		return r, false
	}
	r.first, r.last = binary.LittleEndian.Uint64(b[12:]), binary.LittleEndian.Uint64(b[20:])
	for b = b[recordHeaderSize:size]; len(b) > 0; {
		l, ok := decodeEntry(b)
		if !ok {
			return r, false
		}
		r.entries, b = append(r.entries, &l), b[entrySize(&l):]
	}
	return r, true
}

// decodeEntry decodes the entry at the start of b, without verifying its envelope. The result shares memory with
// b.
func decodeEntry(b []byte) (l raft.Log, ok bool) {
	if len(b) < entryHeaderSize {
		return l, false
	}
	end := entryHeaderSize + int64(binary.LittleEndian.Uint32(b))
	if end > int64(len(b)) {
		return l, false
	}
	l.Index, l.Term, l.Type = binary.LittleEndian.Uint64(b[4:]), binary.LittleEndian.Uint64(b[12:]), raft.LogType(b[20])
	l.Extensions, l.Data = b[21:entryHeaderSize:entryHeaderSize], b[entryHeaderSize:end:end]
	return l, true
}
