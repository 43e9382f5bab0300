package chunkstore

// A tombstone deletes the record with its sequence number, so a number must never be used twice. A store normally
// continues after the highest number that it finds. If it cannot read all its files, it needs a number above those
// that it cannot see, and takes it from the names of the segments.
//
// The upper half of a sequence number is its range. No record has a range above the number of its segment: a store
// starts in range 0, a segment holds at most 1/1,024 of a range, and a skip goes to the number of the next segment.

const rangeBits = 32

func sequenceRange(sequence uint64) uint32 { return uint32(sequence >> rangeBits) }

// skipUnseenSequences continues with sequence numbers that no existing file can hold.
func (d *Disk) skipUnseenSequences() {
	first := (uint64(d.lastSegment) + 1) << rangeBits
	d.sequence.Store(max(d.sequence.Load(), first))
}

// marksSequenceRange reports whether s is the only segment whose name shows that the current range is in use. Such a
// segment stays even if it is empty. Otherwise, a start that cannot read its tombstones would use that range again.
// The caller holds d.mu.
func (d *Disk) marksSequenceRange(s *segment) bool {
	current := sequenceRange(d.sequence.Load())
	if current == 0 {
		return false
	}
	for number := range d.segments {
		if number != s.number && number >= min(current, s.number) {
			return false
		}
	}
	return true
}
