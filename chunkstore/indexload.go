package chunkstore

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// fileStamp describes the file of a sealed segment at a time when its header and footer were intact.
type fileStamp struct {
	Size, Modified, Allocated int64 // see vfs.Info
	Live                      int64 // units
}

func stampOf(info vfs.Info, live int64) fileStamp {
	return fileStamp{info.Size, info.Modified, info.Allocated, live}
}

// matches reports whether a file is unchanged, apart from holes for dead records. freed is how
// many of the stamp's live units have been deleted since.
func (s fileStamp) matches(now vfs.Info, freed int64) bool {
	if s.Size == 0 || now.Size != s.Size {
		return false
	}
	punched := freed > 0 || now.Allocated < s.Allocated
	needed := min(s.Live*unitSize, s.Allocated) - freed*unitSize // a file system may compress
	return now.Modified == s.Modified || punched && now.Allocated >= needed
}

// loadIndexFile returns the live records of the segments that the index file still describes, and
// marks their scans as saved. Any problem with the file only means that more footers are read.
func (d *Disk) loadIndexFile(scans []*scan, tombstones *tombstoneSummary) []*page {
	pages, segments, err := d.readIndexFile()
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.log.Warn("cannot use the index file of a drive; reading all segment footers instead", "dir", d.cfg.Dir, "err", err)
			d.saver.changes.Add(minChanges) // replace it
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
	// A segment's number is reused only after it and all later ones were deleted. So headers are
	// compared from the last segment down to the first that is still the same.
	mayBeReused := true
	for _, saved := range slices.Backward(segments) {
		s := byNumber[saved.Number]
		switch {
		case s == nil:
			d.saver.changes.Add(1)
		case uint64(tombstones.bySegment[saved.Number]) < saved.Tombstones: // the file lacks records that are live again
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

// restore takes the index file's word for a segment, unless its file has changed.
func (s *scan) restore(saved savedSegment, freed int64) {
	info, err := s.segment.fs.Stat(s.segment.path)
	if s.saved = err == nil && saved.Stamp.matches(info, freed); s.saved {
		s.segment.salt, s.segment.next, s.info = saved.Salt, saved.Footer, info
	}
}

// withoutRows removes the rows for which drop accepts the value of a column, and calls dropped with each.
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
