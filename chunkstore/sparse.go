package chunkstore

import (
	"cmp"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// A segment is compacted once a certain share of it is dead. Compaction then copies at most
// (1-share)/share bytes for each deleted byte.
const (
	// holesShare applies where holes have freed the dead data already. Compaction then only removes
	// segments and their tombstones.
	holesShare = 3.0 / 4
	// Elsewhere, the share is twice the drive's free share, within these limits.
	maxShare, minShare = 1.0 / 2, 1.0 / 16

	// minDeadUnits keeps the interim footers of a tiny segment from making it sparse.
	minDeadUnits = 16
	// manyShort is how many short segments, which restarts leave, are merged.
	manyShort = 16
	// maxRoundSegments is how many segments a round compacts. They share one scan of the index.
	maxRoundSegments = 256
)

// deadShare returns how much of a segment must be dead for it to be compacted.
func (d *Disk) deadShare(space vfs.Space) float64 {
	switch {
	case d.can.holesFree:
		return holesShare
	case space.Capacity <= 0:
		return maxShare
	}
	free := space.Free - d.cfg.ReserveBytes - d.KeptFree()
	return min(max(2*float64(free)/float64(space.Capacity), minShare), maxShare)
}

// copyUnits is how much compacting a segment copies. The caller holds d.mu.
func (s *segment) copyUnits() int64 { return s.live + min(s.compaction.outside, 2*s.live) }

// sparse reports whether a sealed segment is worth compacting. The caller holds d.mu.
func (s *segment) sparse(share float64) bool {
	dead := int64(s.next) - s.copyUnits()
	return dead >= minDeadUnits && float64(dead) >= share*float64(s.next)
}

// isShort reports whether a sealed segment is worth merging with others.
func (d *Disk) isShort(s *segment) bool { return s.next < d.segmentUnits/8 }

// candidate is a segment to compact.
type candidate struct {
	*segment
	merge     bool // it is one of many short ones, and need not be sparse
	liveShare float64
}

// candidates returns the segments to compact, the emptiest first. It also reports whether it has
// left out any that a later round must look at.
func (d *Disk) candidates(share float64) (found []candidate, more bool) {
	var short []candidate
	now := time.Now()
	d.mu.RLock()
	for _, s := range d.segments {
		if !s.sealed || s.live == 0 {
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

// retireIfSparse ends the growth of a lane's segment if much of it is dead, so that it can be
// compacted. On a drive that gets few writes, it might otherwise never be sealed.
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

// noteDead counts extents that are no longer needed, and schedules compaction.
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
