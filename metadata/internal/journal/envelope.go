package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// An envelope holds the checksums of a Raft log entry. Every entry, of any type, carries an envelope in
// raft.Log.Extensions, both on disk and on the network:
//
//	offset  size  field
//	0       1     envelope version, 1
//	1       4     checksum of the previous entry, or 0 if unknown
//	5       4     checksum of this entry
//
// The checksum is the CRC-32C of bytes 0-4 of the envelope, followed by the entry's index (8 bytes), term (8
// bytes), type (1 byte) and data. A result of 0 is replaced by 1, because 0 means unknown. All numbers are
// little-endian.
//
// The leader that creates an entry computes the checksum once, so the entry has the same checksum on all nodes.
// Each checksum includes the previous checksum, and so also covers the preceding entries. The previous checksum is
// unknown only if the leader's log was empty, for example just after the leader installed a snapshot.
type envelope struct{ prev, sum uint32 }

const (
	envelopeVersion = 1
	envelopeSize    = 9
)

// seal computes the envelope of l and stores it in l.Extensions. prev is the checksum of the previous entry, or 0
// if that is unknown.
func seal(l *raft.Log, prev uint32) envelope {
	head := binary.LittleEndian.AppendUint32([]byte{envelopeVersion}, prev)
	e := envelope{prev: prev, sum: sumEntry(head, l)}
	l.Extensions = binary.LittleEndian.AppendUint32(head, e.sum)
	return e
}

// unseal parses the envelope of l and verifies the entry's checksum. It does not modify l.
func unseal(l *raft.Log) (envelope, error) {
	b := l.Extensions
	if len(b) != envelopeSize {
		return envelope{}, fmt.Errorf("%w: envelope of %d bytes", codec.ErrMalformed, len(b))
	}
	e := envelope{prev: binary.LittleEndian.Uint32(b[1:]), sum: binary.LittleEndian.Uint32(b[5:])}
	if sumEntry(b[:5], l) != e.sum {
		return envelope{}, fmt.Errorf("%w: checksum of term %d, type %d, %d bytes", codec.ErrMalformed, l.Term, l.Type, len(l.Data))
	}
	if b[0] != envelopeVersion {
		return envelope{}, fmt.Errorf("envelope version %d; this binary reads %d", b[0], envelopeVersion)
	}
	return e, nil
}

func sumEntry(head []byte, l *raft.Log) uint32 {
	b := make([]byte, 0, 32)
	b = append(b, head...)
	b = binary.LittleEndian.AppendUint64(b, l.Index)
	b = binary.LittleEndian.AppendUint64(b, l.Term)
	b = append(b, byte(l.Type))
	return max(1, crc32.Update(crc32.Checksum(b, codec.Castagnoli), codec.Castagnoli, l.Data))
}

// follows reports whether an entry with envelope e may directly follow an entry whose checksum is sum. If sum or
// e.prev is 0, which means unknown, follows returns true.
func (e envelope) follows(sum uint32) bool { return sum == 0 || e.prev == 0 || e.prev == sum }
