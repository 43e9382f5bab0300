package chunkstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

var errOtherSegment = errors.New("the file has the wrong name or drive")

// readWithoutHeader reads the footer of a segment whose header is damaged. A segment is a file of chunks that
// starts with two copies of a header, and ends with a footer that lists the chunks. Both copies of the header are
// in the same 4 KiB, so without this function one bad sector could lose every chunk in the segment.
//
// The header holds the segment's salt, a random value that is an input to two kinds of checksum: the checksum of
// the footer's fixed-size trailer, and the checksum of each chunk's own header. readWithoutHeader computes the
// salt from the trailer's checksum. That checksum then matches by construction, and can no longer detect damage.
// The footer's list and the chunks are still protected by their own checksums.
func (s *scan) readWithoutHeader() error {
	units, err := s.units()
	if err != nil {
		return err
	}
	if units < 2 {
		return ErrCorrupt
	}
	end := make([]byte, headerSize)
	if err := s.segment.readAt(end, int64(units)*unitSize-headerSize); err != nil {
		return err
	}
	if end[4] != formatVersion { // the checksum cannot tell a newer format from damage
		return ErrCorrupt
	}
	s.segment.salt = saltOf(end[:60], binary.LittleEndian.Uint32(end[16:]), binary.LittleEndian.Uint32(end[60:]))
	return s.readFooter()
}

// saltOf returns a salt for which placedSum(b, salt, unit) equals sum. placedSum is the CRC of salt, unit and b,
// in that order. The result may differ from the segment's real salt, but it works just as well: every salted
// checksum processes the salt first, and both salts leave the CRC in the same internal state.
func saltOf(b []byte, unit, sum uint32) uint64 {
	// A CRC is linear, so sum XOR placedSum(b, 0, unit) depends only on the salt and the length of the input.
	// Start from that value, and undo one step of the CRC for each bit of the input (salt, unit and b). The
	// resulting 32 bits, extended with zeros to 64 bits, are a salt that produces sum.
	state := sum ^ placedSum(b, 0, unit)
	for range 8 * (8 + 4 + len(b)) {
		if state>>31 == 1 {
			state = (state^crc32.Castagnoli)<<1 | 1
		} else {
			state <<= 1
		}
	}
	return uint64(state)
}
