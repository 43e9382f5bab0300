package chunkstore

import (
	"cmp"
	"slices"
)

// Chunks are stored in files called segments, in which offsets and lengths are counted in units of 4 KiB. A chunk
// is live if it is committed and not deleted. Besides chunks, a segment contains a header and footers, which are
// lists of its chunks: an interim footer after about every interimUnits, and a final footer at the end.

const (
	// maxWaste is how many units a segment may occupy beyond what it needs before reclaim punches holes in it. It
	// allows for the file system's own overhead.
	maxWaste = 16
	// reclaimedAtOpen is how many segments reclaim processes while the store is opening. The others are processed
	// in the background, in groups of reclaimedAtOnce. Each group needs one pass over the in-memory index of
	// chunks, to find the units that are in use.
	reclaimedAtOpen = 16
	reclaimedAtOnce = 1024
)

// reclaim frees space that a crash left allocated, by punching holes in segments. That space belongs to chunks
// that were never committed, or to deleted chunks whose holes had not been punched yet. The segments must be
// sealed.
func (d *Disk) reclaim(segments []*segment) {
	if !d.can.punch {
		return
	}
	var wasteful []*segment
	waste := map[*segment]int64{}
	for _, s := range segments {
		d.mu.RLock()
		live, dropped := s.live, d.segments[s.number] != s
		d.mu.RUnlock()
		if dropped {
			continue
		}
		size, allocated := s.stamp.Size, s.stamp.Allocated
		if size == 0 {
			info, err := d.fs.Stat(s.path)
			if err != nil {
				continue
			}
			size, allocated = info.Size, info.Allocated
		}
		// A segment needs space for its live chunks, one unit for its header, about one unit for each interim
		// footer, and space for its final footer, which extends from unit s.next to the end of the file.
		needed := live + 1 + int64(s.next/interimUnits) + max(0, size/unitSize-int64(s.next))
		if allocated > (needed+maxWaste)*unitSize {
			wasteful, waste[s] = append(wasteful, s), allocated-needed*unitSize
		}
	}
	if len(wasteful) == 0 {
		return
	}
	slices.SortFunc(wasteful, func(a, b *segment) int { return cmp.Compare(waste[b], waste[a]) })
	d.log.Info("reclaiming space that is allocated but not in use", "segments", len(wasteful))
	now := min(len(wasteful), reclaimedAtOpen)
	for _, u := range d.usedUnits(wasteful[:now]) {
		d.punchUnused(u)
	}
	d.reclaimLater(nil, wasteful[now:])
}

// reclaimLater punches holes in the background. It starts with the segments in `ready`, whose used units are
// already known, and continues with the segments in `rest`. Each segment is a separate task, so that other tasks
// in the queue are not held up.
func (d *Disk) reclaimLater(ready []unitMap, rest []*segment) {
	if len(ready)+len(rest) == 0 || d.closing.Err() != nil || d.Fenced() != nil {
		return
	}
	d.taskQueue.add(func() {
		if len(ready) > 0 {
			d.punchUnused(ready[0])
			d.reclaimLater(ready[1:], rest)
			return
		}
		n := min(len(rest), reclaimedAtOnce)
		d.reclaimLater(d.usedUnits(rest[:n]), rest[n:])
	})
}

// unitMap has one bit for each unit of a segment, up to the start of the final footer. A bit is set if a live
// chunk occupies the unit.
type unitMap struct {
	segment *segment
	bits    []uint64
}

func (m unitMap) used(unit uint32) bool { return m.bits[unit/64]>>(unit%64)&1 == 1 }

// usedUnits returns a unitMap for each of the segments, which must be sealed (no longer growing). A sealed segment
// gets no new chunks, so an unused unit stays unused. usedUnits returns nil if the store is closing.
func (d *Disk) usedUnits(segments []*segment) []unitMap {
	all, byNumber := make([]unitMap, len(segments)), map[uint32]*unitMap{}
	for i, s := range segments {
		all[i], byNumber[s.number] = unitMap{s, make([]uint64, s.next/64+1)}, &all[i]
	}
	use := func(p place, units uint32) {
		if m := byNumber[p.segment]; m != nil {
			for unit := p.unit; unit < min(p.unit+units, m.segment.next); unit++ {
				m.bits[unit/64] |= 1 << (unit % 64)
			}
		}
	}
	for p := range d.indexPages {
		if d.closing.Err() != nil {
			return nil
		}
		p.each(func(e entry, table []place) {
			use(e.at, e.units())
			for _, at := range table {
				use(at, pieceUnits)
			}
		})
	}
	return all
}

func (d *Disk) punchUnused(m unitMap) {
	if m.segment.inUse() {
		// the segment has a reader, which may be reading a chunk that compaction has since moved; the old copy is
		// marked unused in m
		return
	}
	for unit := uint32(1); unit < m.segment.next && d.closing.Err() == nil; unit++ {
		start := unit
		for unit < m.segment.next && !m.used(unit) {
			unit++
		}
		if unit > start {
			d.punch(place{m.segment.number, start}, unit)
		}
	}
}
