package chunkstore

import (
	"cmp"
	"slices"
)

// span is a stretch of a segment.
type span struct{ start, end uint32 }

// maxWaste is how many units more than it should a segment may take on the
// drive: file systems need some for themselves.
const maxWaste = 16

// reclaim gives the room back that a crash left taken: of chunks that were
// never committed, and of chunks that were deleted but not punched out.
func (d *Disk) reclaim() {
	if !d.can.punch {
		return
	}
	wasteful := map[uint32][]span{}
	for _, s := range d.segments {
		info, err := d.fs.Stat(s.path)
		if err != nil {
			continue
		}
		needed := s.live + 1 + max(0, info.Size/unitSize-int64(s.next)) // chunks, header and footer
		if info.Allocated > (needed+maxWaste)*unitSize {
			wasteful[s.number] = []span{{s.next, s.next}}
		}
	}
	if len(wasteful) == 0 {
		return
	}
	use := func(p place, units uint32) {
		if spans := wasteful[p.segment]; spans != nil {
			wasteful[p.segment] = append(spans, span{p.unit, p.unit + units})
		}
	}
	d.index.all(func(e entry, table []place) {
		use(e.at, e.units())
		for _, p := range table {
			use(p, pieceUnits)
		}
	})
	for number, spans := range wasteful {
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
		free := uint32(1)
		for _, used := range spans {
			if used.start > free {
				d.punch(place{number, free}, used.start)
			}
			free = max(free, used.end)
		}
	}
	d.log.Info("reclaimed space left allocated by a crash", "segments", len(wasteful))
}
