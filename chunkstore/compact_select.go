package chunkstore

import (
	"cmp"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// This file selects the segments to compact. A segment is a file to which chunks are appended, and it is sealed
// once it stops growing. Space in a segment is live if a chunk uses it, and dead otherwise. Compaction copies the
// live chunks out of a sealed segment so that the file can be deleted. It works in passes called rounds.
//
// A segment is compacted once it is sparse, which means that at least a certain fraction of it is dead. That
// threshold is called the share. Compaction therefore copies at most (1-share)/share bytes for each deleted byte.
// Lengths are in units of 4 KiB. See "Compaction" in DESIGN.md.
const (
	// holesShare is the share on file systems where a delete has already freed the dead space, by punching a hole
	// in the file. On those file systems, compaction only reduces the number of segments and of tombstones
	// (markers of deleted chunks).
	holesShare = 3.0 / 4
	// maxShare and minShare limit the share on file systems where holes do not free space. Within these limits,
	// the share is twice the fraction of the drive that is free.
	maxShare, minShare = 1.0 / 2, 1.0 / 16

	// minDeadUnits is the least dead space that makes a segment sparse. A segment's own metadata counts as dead,
	// so without this minimum a tiny segment could be sparse although nothing in it was deleted.
	minDeadUnits = 16
	// manyShort is how many short segments (see isShort) there must be before compaction merges them. Short
	// segments accumulate because each restart begins new segments.
	manyShort = 16
	// maxRoundSegments limits how many segments a round compacts. A round scans the drive's in-memory index at
	// most once to find the chunks of all its segments.
	maxRoundSegments = 256
)

// deadShare returns the fraction of a segment that must be dead for the segment to be compacted.
func (d *Disk) deadShare(space vfs.Space) float64 {
	switch {
	case d.can.holesFree:
		return holesShare
	case space.Capacity <= 0:
		return maxShare
	}
	free := space.Free - d.reserve() - d.KeptFree()
	return min(max(2*float64(free)/float64(space.Capacity), minShare), maxShare)
}

// copyUnits estimates how many units compacting s would copy. The caller holds Disk.mu.
//
// Besides the live data of s, compaction may have to copy data from other segments. A long chunk can span
// segments, and ends with a record that lists where its other blocks are. Moving those blocks means rewriting the
// record, even if it is in another segment. s.compaction.outside is the total size of such records. The estimate
// includes that size, but only up to twice the live data of s.
func (s *segment) copyUnits() int64 { return s.live + min(s.compaction.outside, 2*s.live) }

// sparse reports whether a sealed segment has enough dead space to be compacted. The caller holds Disk.mu.
func (s *segment) sparse(share float64) bool {
	dead := int64(s.next) - s.copyUnits()
	return dead >= minDeadUnits && float64(dead) >= share*float64(s.next)
}

// isShort reports whether a sealed segment has less than an eighth of the maximum length, and so is worth merging
// with others.
func (d *Disk) isShort(s *segment) bool { return s.next < d.segmentUnits/8 }

// candidate is a segment to compact.
type candidate struct {
	*segment
	merge     bool // the segment is one of many short ones, and is compacted even if it is not sparse
	liveShare float64
}

// candidates returns the segments to compact, the emptiest first. It also reports whether it has left out any
// segments that a later round must consider.
func (d *Disk) candidates(share float64) (found []candidate, more bool) {
	var short []candidate
	now := time.Now()
	d.mu.RLock()
	for _, s := range d.segments {
		if !s.sealed || s.kept || s.live == 0 {
			continue
		}
		c := candidate{segment: s, liveShare: float64(s.copyUnits()) / float64(s.next)}
		switch {
		case now.Before(s.compaction.retry):
			more = true
		case s.sparse(share):
			found = append(found, c)
		case d.isShort(s):
			c.merge = true
			short = append(short, c)
		}
	}
	d.mu.RUnlock()
	if len(short) >= manyShort {
		found = append(found, short...)
	}
	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.liveShare, b.liveShare), cmp.Compare(a.number, b.number))
	})
	return found[:min(len(found), maxRoundSegments)], more || len(found) > maxRoundSegments
}

// retireIfSparse makes the lane stop appending to its current segment if much of that segment is dead, and reports
// whether it did. A lane is a stream of appends that fills one segment at a time. The retired segment is sealed,
// and can then be compacted. Otherwise it would be sealed only once it is full, which may never happen on a drive
// with few writes.
func (l *lane) retireIfSparse(share float64) (retired bool) {
	d := l.disk
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segment
	if s == nil {
		return false
	}
	d.mu.RLock()
	dead := s.compaction.dead
	d.mu.RUnlock()
	if dead < minDeadUnits || float64(dead) < share*float64(max(s.next, d.segmentUnits/8)) {
		return false
	}
	l.segment = nil
	d.release(s)
	return true
}

// noteDead adds extents (ranges within segments) that are no longer used to the dead counts of their segments, and
// schedules compaction.
func (d *Disk) noteDead(extents []extent) {
	if len(extents) == 0 {
		return
	}
	d.mu.Lock()
	for _, x := range extents {
		if s := d.segments[x.segment]; s != nil {
			s.compaction.dead += int64(x.end - x.unit)
		}
	}
	d.mu.Unlock()
	d.compactor.freed.Store(true)
	d.compactSoon()
}
