package chunkstore

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// fileStamp describes the file of a sealed (no longer growing) segment at a time when its header and footer were
// known to be intact. The index file, a saved copy of the in-memory index, has a stamp for each segment. Opening a
// drive trusts the saved entries of a segment only if the stamp still matches. See "The index file" in DESIGN.md.
type fileStamp struct {
	Size, Modified, Allocated int64 // see vfs.Info
	Live                      int64 // size of the segment's live chunks, in 4 KiB units
}

func stampOf(info vfs.Info, live int64) fileStamp {
	return fileStamp{info.Size, info.Modified, info.Allocated, live}
}

// matches reports whether the file described by now is unchanged, except for holes that were punched to free
// deleted chunks. freed is the number of live units that have been deleted since the stamp was taken.
func (s fileStamp) matches(now vfs.Info, freed int64) bool {
	if s.Size == 0 || now.Size != s.Size {
		return false
	}
	punched := freed > 0 || now.Allocated < s.Allocated
	needed := min(s.Live*unitSize, s.Allocated) - freed*unitSize // Allocated can be less than the live data if the file system compresses
	return now.Modified == s.Modified || punched && now.Allocated >= needed
}

// loadIndexFile reads the index file, and returns the entries of live chunks in those segments for which the file
// is still valid. It marks the scans of those segments as saved, so that their footers are not read. A problem
// with the index file is not an error; it only means that more footers are read.
func (d *Disk) loadIndexFile(scans []*scan, tombstones *tombstoneSummary) []*page {
	pages, segments, err := d.readIndexFile()
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.log.Warn("cannot use the index file of a drive; reading all segment footers instead", "dir", d.cfg.Dir, "err", err)
			d.saver.changes.Add(minChanges) // have the file rewritten soon
		}
		return nil
	}
	freed := map[uint32]int64{}
	if tombstones.count > 0 {
		pages = withoutRows(pages, colSequence, tombstones.dead.has, func(e entry, table []place) {
			freed[e.at.segment] += int64(e.units())
			for _, p := range table {
				freed[p.segment] += pieceUnits
			}
		})
	}
	byNumber := make(map[uint32]*scan, len(scans))
	for _, s := range scans {
		byNumber[s.segment.number] = s
	}
	// A segment number is reused only after that segment and all segments with higher numbers have been deleted.
	// So compare the random salts in the segment headers from the highest number downwards. Once one matches, no
	// lower number can have been reused.
	mayBeReused := true
	for _, saved := range slices.Backward(segments) {
		s := byNumber[saved.Number]
		switch {
		case s == nil:
			d.saver.changes.Add(1)
		case uint64(tombstones.bySegment[saved.Number]) < saved.Tombstones:
			// The index file is newer than the drive's list of deleted chunks, so it omits chunks that exist.
		case mayBeReused && !s.hasSalt(saved.Salt):
		default:
			mayBeReused = false
			s.restore(saved, freed[saved.Number])
		}
	}
	return withoutRows(pages, colSegment, func(number uint64) bool {
		s := byNumber[uint32(number)]
		return s == nil || !s.saved
	}, func(entry, []place) {})
}

func (d *Disk) readIndexFile() ([]*page, []savedSegment, error) {
	f, err := d.fs.Open(path.Join(d.cfg.Dir, indexName))
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	return readIndexFile(f, d.id)
}

func (s *scan) hasSalt(salt uint64) bool {
	s.segment.acquire()
	defer s.segment.release()
	return s.readHeader() == nil && s.segment.salt == salt
}

// restore marks the scan as saved and takes the segment's details from the index file, unless the segment's file
// has changed.
func (s *scan) restore(saved savedSegment, freed int64) {
	info, err := s.segment.fs.Stat(s.segment.path)
	if s.saved = err == nil && saved.Stamp.matches(info, freed); s.saved {
		s.segment.salt, s.segment.next, s.info = saved.Salt, saved.Footer, info
	}
}

// withoutRows returns pages without the rows for which drop returns true when given the row's value in column. It
// calls dropped for each removed row.
func withoutRows(pages []*page, column int, drop func(uint64) bool, dropped func(entry, []place)) []*page {
	var rows []row
	for n, p := range pages {
		checked := p.len()
		if p.width(column) == 0 {
			checked = 1
		}
		first := 0
		for first < checked && !drop(p.value(first, column)) {
			first++
		}
		if first == checked {
			continue
		}
		rows = p.appendRows(rows[:0])
		kept := rows[:first]
		for i := first; i < len(rows); i++ {
			if r := &rows[i]; drop(r.values[column]) {
				e := r.entry()
				dropped(e, tableOf(e, r.table))
			} else {
				kept = append(kept, *r)
			}
		}
		if pages[n] = nil; len(kept) > 0 {
			pages[n] = newPage(kept)
		}
	}
	return slices.DeleteFunc(pages, func(p *page) bool { return p == nil })
}
