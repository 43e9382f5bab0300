package chunkstore

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are stored in files called segments. A chunk consists of a record (its last blocks and its header) and
// any number of pieces (its earlier blocks, in groups of eight). The space of a deleted chunk is freed by punching
// holes at its record and its pieces. Punching a hole costs more than writing a small chunk, so when many chunks
// are deleted at once, the holes for their records are punched in the background.
//
// The backlog of records needs no limit, because the cost per record falls as the backlog grows. Adjacent records
// in the backlog share one hole, and a record needs no hole at all if its whole segment is deleted while it waits.
// Holes that are still pending at Close or at a crash are punched when the store is next opened (see reclaim.go).

const (
	// maxPunchedNow is the largest number of records for which a delete punches the holes before it returns. If it
	// deletes more, all their holes are punched in the background.
	maxPunchedNow = 32
	// punchesAtOnce is how many segments are punched in parallel. The file system punches only one hole at a time
	// in each file.
	punchesAtOnce = 4
)

// extent is a range of 4 KiB units in a segment. The embedded place gives the segment and the first unit, and end
// is the unit after the last.
type extent struct {
	place
	end uint32
}

// extent returns the range that the chunk's record occupies.
func (e entry) extent() extent { return extent{e.at, e.at.unit + e.units()} }

// punchRecords punches holes for deleted records: immediately if there are few, and otherwise in the background.
func (d *Disk) punchRecords(records []extent) {
	if len(records) <= maxPunchedNow || !d.can.punch {
		d.punchExtents(records)
		return
	}
	queued := 0
	d.mu.Lock()
	for _, x := range records {
		if s := d.segments[x.segment]; s != nil {
			if len(s.unpunched) == 0 {
				d.unpunched = append(d.unpunched, s)
				queued++
			}
			s.unpunched = append(s.unpunched, x)
		}
	}
	d.mu.Unlock()
	for ; queued > 0; queued -= punchesAtOnce {
		d.taskQueue.add(d.punchQueued)
	}
}

// punchQueued punches the pending holes in the first punchesAtOnce segments of the queue d.unpunched.
func (d *Disk) punchQueued() {
	var punching sync.WaitGroup
	defer punching.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	n := min(len(d.unpunched), punchesAtOnce)
	for _, s := range d.unpunched[:n] {
		extents := s.unpunched
		s.unpunched = nil
		if d.closing.Err() == nil {
			punching.Go(func() { d.punchExtents(extents) })
		}
	}
	d.unpunched = d.unpunched[n:]
}

// punchAll punches a hole at each of the places. Each hole is the given number of 4 KiB units long.
func (d *Disk) punchAll(places []place, units uint32) {
	extents := make([]extent, len(places))
	for i, p := range places {
		extents[i] = extent{p, p.unit + units}
	}
	d.punchExtents(extents)
}

// punchExtents punches one hole for each series of adjacent extents. It is best effort: after a failure, the space
// stays allocated, at worst until the segment is deleted.
func (d *Disk) punchExtents(extents []extent) {
	defer d.noteDead(extents)
	if !d.can.punch || d.Fenced() != nil {
		return
	}
	slices.SortFunc(extents, func(a, b extent) int {
		return cmp.Or(cmp.Compare(a.segment, b.segment), cmp.Compare(a.unit, b.unit))
	})
	for i := 0; i < len(extents); {
		run := extents[i]
		for i++; i < len(extents) && extents[i].place == (place{run.segment, run.end}); i++ {
			run.end = extents[i].end
		}
		d.punch(run.place, run.end)
	}
}

func (d *Disk) punch(start place, end uint32) {
	d.mu.RLock()
	s := d.segments[start.segment]
	if s != nil {
		s.acquire()
	}
	d.mu.RUnlock()
	if s == nil {
		return
	}
	defer s.release()
	f, err := s.file()
	if err == nil {
		err = f.Punch(start.offset(), int64(end)*unitSize)
	}
	// A full copy-on-write file system cannot punch holes. That needs no warning, because compaction will free the
	// space by copying the segment's undeleted chunks elsewhere and deleting the segment.
	leftToCompaction := !d.can.holesFree && vfs.IsFull(err)
	if err != nil && !errors.Is(err, fs.ErrClosed) && !leftToCompaction {
		d.log.Warn("cannot reclaim the space of a deleted chunk", "segment", segmentName(s.number), "err", err)
	}
}
