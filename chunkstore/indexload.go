package chunkstore

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// A drive's chunks are stored in files called segments. Each finished segment ends with a footer that lists its
// chunks, and the tombstones file lists the chunks that have been deleted. The index file is a saved copy of the
// in-memory index, which consists of pages with one row for each chunk. Loading the index file lets a drive open
// without reading every footer. The code below decides for which segments the saved copy can still be trusted. See
// "The index file" in DESIGN.md.

// fileStamp describes the file of a finished segment at a time when its header and footer were known to be intact.
// The index file has a stamp for each segment that it covers. Opening a drive trusts the saved entries of a
// segment only if the stamp still matches the segment's file.
type fileStamp struct {
	Size, Modified, Allocated int64 // see vfs.Info
	Live                      int64 // space that the segment's undeleted chunks occupy, in 4 KiB units
}

func stampOf(info vfs.Info, live int64) fileStamp {
	return fileStamp{info.Size, info.Modified, info.Allocated, live}
}

// matches reports whether a segment's file is unchanged, except for holes that were punched to free deleted
// chunks. `now` describes the file's current state, and `freed` is how many of the s.Live units have been deleted
// since the stamp was taken.
//
// Punching a hole changes the modification time. A different time is therefore accepted if chunks were deleted or
// the file's allocated space has shrunk, provided that the allocated space is still enough for the remaining
// chunks.
func (s fileStamp) matches(now vfs.Info, freed int64) bool {
	if s.Size == 0 || now.Size != s.Size {
		return false
	}
	punched := freed > 0 || now.Allocated < s.Allocated
	needed := min(s.Live*unitSize, s.Allocated) - freed*unitSize // Allocated can be less than the live data if the file system compresses
	return now.Modified == s.Modified || punched && now.Allocated >= needed
}

// loadIndexFile reads the index file, and returns its pages. It leaves out deleted chunks, and the chunks of
// segments for which the index file is no longer valid.
//
// scans has one element for each segment on the drive. loadIndexFile sets scan.saved for each segment that the
// result covers, so that the caller does not read that segment's footer. A problem with the index file is not an
// error; it only means that more footers are read.
func (d *Disk) loadIndexFile(scans []*scan, tombstones *tombstoneSummary) []*page {
	pages, segments, err := d.readIndexFile()
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.log.Warn("cannot use the index file of a drive; reading all segment footers instead", "dir", d.cfg.Dir, "err", err)
			d.saver.changes.Add(minChanges) // minChanges is the smallest count that triggers a rewrite of the index file; see indexsave.go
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
	// A segment on the drive may be a newer file that has reused the number of a segment in the index file. The
	// random salt in the segment's header tells the two apart, but reading every header would be slow. A new
	// segment gets a higher number than all existing ones, so a number can be reused only after all segments with
	// that or a higher number have been deleted. Therefore compare the salts from the highest number downwards,
	// and stop comparing at the first match: that segment was never deleted, so no lower number can have been
	// reused.
	mayBeReused := true
	for _, saved := range slices.Backward(segments) {
		s := byNumber[saved.Number]
		switch {
		case s == nil:
			d.saver.changes.Add(1)
		case uint64(tombstones.bySegment[saved.Number]) < saved.Tombstones:
			// The tombstones file lists fewer deletions for this segment than when the index file was written, so
			// the two files disagree about which chunks exist. Leave s.saved unset, so that the caller reads the
			// segment's footer.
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

// restore sets s.saved and takes the segment's details from the index file. It does nothing if the segment's file
// no longer matches the saved stamp.
func (s *scan) restore(saved savedSegment, freed int64) {
	info, err := s.segment.fs.Stat(s.segment.path)
	if s.saved = err == nil && saved.Stamp.matches(info, freed); s.saved {
		s.segment.salt, s.segment.next, s.info = saved.Salt, saved.Footer, info
	}
}

// withoutRows removes rows from pages, and returns the remaining pages. A row is removed if the callback `drop`
// returns true for the row's value in the given column. Each removed row is passed to the callback `dropped`.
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
