package chunkstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

var errOtherSegment = errors.New("the file has the wrong name or drive")

// readWithoutHeader reads the footer (the list of chunks at the end of the file) of a segment whose header is
// damaged. Both copies of the header are in the same 4 KiB, so without this one bad sector could lose every chunk
// in the segment.
//
// The header holds the segment's salt, a random value that the checksums of the footer's last bytes and of all
// record headers include. readWithoutHeader recovers the salt from the first of those checksums, which can then no
// longer detect damage. The footer's items and the chunks that they point to still have their own checksums.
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

// saltOf returns a salt for which placedSum(b, salt, unit) equals sum. The result may differ from the segment's
// real salt, but it leaves the CRC in the same state, so it gives the same result in every checksum of that
// segment.
func saltOf(b []byte, unit, sum uint32) uint64 {
	// A CRC is linear. Take the difference between sum and the checksum with a zero salt, and run the CRC
	// backwards over the length of the input (salt, unit and b). The result is the low 32 bits of a salt whose
	// high bits are zero.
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
