package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Chunks are appended to files called segments. A segment that has stopped growing is sealed: it ends with a
// footer that lists its records. Each chunk has one record (its last blocks and its header) and any number of
// pieces (its earlier blocks, in groups of eight), which may be in different segments.
//
// Compaction moves the live (undeleted) data out of a sealed segment, so that the file can be deleted. A round is
// one pass of compaction over several segments. This file finds the chunks that a round must move.

const (
	// scanPage is how many entries of the drive's in-memory index are examined before Disk.mu is unlocked again.
	scanPage = 1024
	// maxScanned limits the number of chunks that one call of scanIndex collects. A later round finds the
	// remaining chunks.
	maxScanned = 1 << 18
)

// chunksIn returns the chunks that compaction must move to empty the segment s, sorted by position. s must be
// sealed.
//
// The footer of s lists only the chunks whose record is in s. It omits a chunk that has pieces in s but its record
// elsewhere. If the listed chunks do not account for all live data in s, chunksIn scans the drive's in-memory
// index for the rest. One scan serves all segments of the round.
func (r *round) chunksIn(s *segment) ([]layout.ChunkID, error) {
	d := r.disk
	ids, err := s.footerChunks()
	if err != nil {
		d.log.Debug("cannot read the footer of a segment", "segment", segmentName(s.number), "err", err)
	}
	ids, complete := d.chunksWithDataIn(s, ids)
	if !complete {
		if r.found == nil {
			if err := r.scanIndex(); err != nil {
				return nil, err
			}
		}
		ids = append(ids, r.found[s.number]...)
		slices.SortFunc(ids, layout.ChunkID.Compare)
		ids, _ = d.chunksWithDataIn(s, slices.Compact(ids))
	}
	d.SortByPosition(ids)
	return ids, nil
}

// footerChunks returns the IDs that the footer of a sealed segment lists, sorted and without duplicates.
func (s *segment) footerChunks() (ids []layout.ChunkID, _ error) {
	s.acquire()
	defer s.release()
	info, err := s.fs.Stat(s.path)
	if err != nil {
		return nil, err
	}
	units := uint32(info.Size / unitSize)
	if units <= s.next {
		return nil, ErrCorrupt
	}
	b := make([]byte, headerSize)
	if err := s.readAt(b, int64(units)*unitSize-headerSize); err != nil {
		return nil, err
	}
	end, err := parseFooterEnd(footerMagic, b, s.segmentHeader, units)
	if err != nil {
		return nil, err
	}
	b = make([]byte, end.body)
	if err := s.readAt(b, int64(end.unit)*unitSize); err != nil {
		return nil, err
	}
	items, err := parseFooterBody(b, end, s.number)
	if err != nil {
		return nil, err
	}
	for c := range items.chunks {
		ids = append(ids, c.id)
	}
	slices.SortFunc(ids, layout.ChunkID.Compare)
	return slices.Compact(ids), nil
}

// chunksWithDataIn returns the chunks in ids that have live data in s, and reports whether they account for all
// live data in s.
//
// It also sets s.compaction.outside to the total size of those chunks' records that are in other segments.
// Compaction must rewrite these records too, because they hold the positions of the pieces that it moves.
func (d *Disk) chunksWithDataIn(s *segment, ids []layout.ChunkID) (found []layout.ChunkID, complete bool) {
	var inside, outside int64
	for page := range slices.Chunk(ids, scanPage) {
		d.mu.RLock()
		for _, id := range page {
			e, live := d.index.find(id)
			if !live {
				continue
			}
			if units := unitsIn(s.number, e, d.index.table(e)); units > 0 {
				found, inside = append(found, id), inside+units
				if e.at.segment != s.number {
					outside += int64(e.units())
				}
			}
		}
		d.mu.RUnlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s.compaction.outside = outside
	return found, inside >= s.live
}

// unitsIn returns how many 4 KiB units of a chunk are stored in the given segment. e describes the chunk's record,
// and table has the positions of its pieces.
func unitsIn(segment uint32, e entry, table []place) (units int64) {
	if e.at.segment == segment {
		units = int64(e.units())
	}
	for _, p := range table {
		if p.segment == segment {
			units += pieceUnits
		}
	}
	return units
}

// scanIndex fills r.found with the chunks that have pieces in the segments that the round has yet to compact
// (r.left). The footer of the current segment, r.left[0], may be damaged, so scanIndex also includes the chunks
// whose record is in that segment.
func (r *round) scanIndex() error {
	d := r.disk
	r.found = map[uint32][]layout.ChunkID{}
	for _, c := range r.left {
		r.found[c.number] = nil
	}
	count := 0
	add := func(segment uint32, id layout.ChunkID) {
		if ids, wanted := r.found[segment]; wanted && (len(ids) == 0 || ids[len(ids)-1] != id) {
			r.found[segment] = append(ids, id)
			count++
		}
	}
	began := time.Now()
	for after, more := (layout.ChunkID{}), true; more && count < maxScanned && d.closing.Err() == nil; {
		d.mu.RLock()
		entries := d.index.after(after, scanPage)
		for _, e := range entries {
			if after = e.id; e.at.segment == r.left[0].number {
				add(e.at.segment, e.id)
			}
			for _, p := range d.index.table(e) {
				add(p.segment, e.id)
			}
		}
		d.mu.RUnlock()
		more = len(entries) > 0
	}
	r.scanTime = time.Since(began)
	r.resumed = r.resumed.Add(r.scanTime) // the scan did no I/O, so exclude it from the working time on which round.yield bases its next pause
	return d.closing.Err()
}
