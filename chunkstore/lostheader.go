package chunkstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
)

var errOtherSegment = errors.New("the file has the wrong name or drive")

// readAfterBadHeader reads a segment whose header is damaged or unreadable.
func (s *scan) readAfterBadHeader() error {
	err := s.readWithoutHeader()
	if err == nil {
		s.headerLost = true
		s.failures = readFailures{} // the footer lists all records
		return nil
	}
	s.unsealed = true
	if errors.Is(err, ErrUnreadable) || !errors.Is(err, ErrCorrupt) {
		return err // a drive that fails at both ends of the file is not asked for every unit in between
	}
	hasContent, salts, err := s.searchForSalts()
	if err != nil {
		return err
	}
	if len(salts) == 1 {
		s.headerLost, s.segment.salt = true, salts[0]
		return s.readRecords()
	}
	// A segment's header is synced before anything else is written. So a file without a valid header is left
	// over from an interrupted creation if it contains only zeros, and is damaged if it contains anything else.
	s.unusable = hasContent && !s.failures.any()
	return nil
}

// searchForSalts computes a salt from everything in the file that looks like a record header, and returns the first
// two that differ. Client data can look like a header too, but then disagrees with the real ones, including that of
// its own chunk. It also reports whether the file has any nonzero byte.
func (s *scan) searchForSalts() (hasContent bool, salts []uint64, _ error) {
	units, err := s.units()
	if err != nil {
		return false, nil, err
	}
	err = s.eachUnit(0, units, func(unit uint32, b []byte) {
		hasContent = hasContent || len(bytes.TrimLeft(b, "\x00")) > 0
		b = b[unitSize-headerSize:]
		if string(b[:4]) != headerMagic || b[4] != formatVersion || len(salts) == 2 {
			return
		}
		if h := decodeHeader(b); h.valid() && h.units() <= unit {
			salt := saltOf(b[:60], unit+1-h.units(), binary.LittleEndian.Uint32(b[60:]))
			salts = slices.Compact(append(salts, salt))
		}
	})
	return hasContent, salts, err
}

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
