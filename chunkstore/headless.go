package chunkstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

var errOtherSegment = errors.New("the file has the wrong name or drive")

// readWithoutHeader reads the footer of a segment whose header is lost. Both copies of the header
// are in one unit, so one bad sector would otherwise cost every chunk in the segment. The footer's
// end then has no checksum to verify, but its items do, and so does everything that they point to.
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
	s.segment.salt = saltOf(end[:60], binary.LittleEndian.Uint32(end[16:]), binary.LittleEndian.Uint32(end[60:]))
	return s.readFooter()
}

// saltOf returns a salt for which placedSum(b, salt, unit) is sum. It leaves the CRC in the same state
// as the segment's own salt does, so it is equivalent in every checksum of that segment.
func saltOf(b []byte, unit, sum uint32) uint64 {
	// A CRC is linear. The salt's first 32 bits are the difference from the sum with a zero salt,
	// shifted back through all the input.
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
