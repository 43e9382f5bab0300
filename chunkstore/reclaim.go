package chunkstore

import (
	"cmp"
	"slices"
)

const (
	// maxWaste is how many units more than it should a segment may take on the
	// drive: file systems need some for themselves.
	maxWaste = 16
	// reclaimedAtOpen is how many segments get their holes before the store opens. The others
	// follow in the background, reclaimedAtOnce for each pass over the index.
	reclaimedAtOpen = 16
	reclaimedAtOnce = 1024
)

// reclaim gives the room back that a crash left taken: of chunks that were
// never committed, and of chunks that were deleted but not punched out.
func (d *Disk) reclaim() {
	if !d.can.punch {
		return
	}
	var wasteful []*segment
	waste := map[*segment]int64{}
	for _, s := range d.segments {
		size, allocated := s.stamp.Size, s.stamp.Allocated
		if size == 0 {
			info, err := d.fs.Stat(s.path)
			if err != nil {
				continue
			}
			size, allocated = info.Size, info.Allocated
		}
		// chunks, header, interim footers and footer
		needed := s.live + 1 + int64(s.next/interimUnits) + max(0, size/unitSize-int64(s.next))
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

// reclaimLater punches one segment for each task of the keeper, so that its other work goes on.
func (d *Disk) reclaimLater(ready []unitMap, rest []*segment) {
	if len(ready)+len(rest) == 0 || d.closing.Err() != nil || d.Fenced() != nil {
		return
	}
	d.keeper.add(func() {
		if len(ready) > 0 {
			d.punchUnused(ready[0])
			d.reclaimLater(ready[1:], rest)
			return
		}
		n := min(len(rest), reclaimedAtOnce)
		d.reclaimLater(d.usedUnits(rest[:n]), rest[n:])
	})
}

// unitMap has a bit for each unit before the footer of a segment, which is set if the unit is in use.
type unitMap struct {
	segment *segment
	bits    []uint64
}

func (m unitMap) used(unit uint32) bool { return m.bits[unit/64]>>(unit%64)&1 == 1 }

// usedUnits maps sealed segments. They gain no chunks, so a unit that is not in use stays so.
// It returns nothing if the store closes.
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
		return // perhaps by the reader of a chunk that compaction has moved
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
