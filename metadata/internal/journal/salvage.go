package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// This file recovers what it can from a damaged journal. A journal consists of three files: the Raft log, the vote
// file with the term and vote, and the witness file, which records how far the log has advanced (see witness.go).
// The log is normally a bbolt database. Each entry carries an envelope with its own checksum and that of the
// previous entry (see envelope.go), so an intact entry can be recognized wherever it is found.

// Remains holds whatever could be read from a journal. The journal may be corrupt, or its files may be
// inconsistent because they were copied at different times.
type Remains struct {
	// Last is the highest index that is known to have been stored, even if that entry is unreadable.
	Last uint64
	// End is the index of the last entry in the log file. It is valid only if EndKnown is true. EndKnown is true
	// only if the pages from the root of the bbolt tree to the last entry are intact, and neither the witness nor
	// the key of an unreadable entry has an index higher than End.
	End      uint64
	EndKnown bool
	// Term is the highest term found.
	Term uint64
	// Damage lists the errors that occurred while the files were read.
	Damage []error

	entries    map[uint64]raft.Log
	unreadable []uint64 // the bbolt keys (log indexes) of entries that could not be decoded or verified
}

// Salvage reads what it can of the journal in dir, without modifying it. Damage is recorded in Remains.Damage and
// is not an error. Salvage fails only if the process lacks a permission or a resource to read a file (see
// disk.IsRefusal).
func Salvage(fs vfs.FS, dir string) (*Remains, error) {
	r := &Remains{entries: map[uint64]raft.Log{}}
	errs := []error{r.readEntries(fs, dir), r.readWitness(fs, dir), r.readVote(fs, dir)}
	for _, err := range errs {
		if disk.IsRefusal(err) {
			return nil, err
		}
		if err != nil {
			r.Damage = append(r.Damage, err)
		}
	}
	return r, nil
}

func (r *Remains) readWitness(fs vfs.FS, dir string) error {
	b, err := readSector(fs, dir, WitnessName)
	if err != nil {
		return err
	}
	seen, err := decodeWitness(b)
	if err != nil {
		return err
	}
	r.Last, r.Term = max(r.Last, seen.last, seen.removed, seen.applied), max(r.Term, seen.term)
	if r.EndKnown && r.End < seen.last {
		r.EndKnown = false
		return disk.Damagef("log", "ends at entry %d, but had entry %d", r.End, seen.last)
	}
	return nil
}

func (r *Remains) readVote(fs vfs.FS, dir string) error {
	b, err := readSector(fs, dir, VoteName)
	if err != nil {
		return err
	}
	v, err := decodeVote(b)
	r.Term = max(r.Term, v.term)
	return err
}

// readEntries reads the log. A mirror, which is a second copy of the journal on another drive, may have a
// directory of segment files (see segmentLog) instead of a bbolt file. For segments, EndKnown stays false, because
// a completed last write that was later damaged looks the same as a write that was interrupted.
func (r *Remains) readEntries(fs vfs.FS, dir string) error {
	path := filepath.Join(dir, SegmentsName)
	segments, err := listSegments(fs, path)
	if errors.Is(err, os.ErrNotExist) {
		return r.readLog(filepath.Join(dir, LogName))
	}
	for _, s := range segments {
		_, errScan := s.scan(fs, path, r.readRecord)
		err = errors.Join(err, errScan)
	}
	return err
}

func (r *Remains) readRecord(change record, _ int) {
	if change.last < r.Last {
		maps.DeleteFunc(r.entries, func(index uint64, _ raft.Log) bool { return index > change.last })
	}
	r.Last = change.last
	for _, l := range change.entries {
		if _, err := unseal(l); err == nil {
			l.Data, l.Extensions = slices.Clone(l.Data), slices.Clone(l.Extensions) // copy, so that the segment's buffer can be garbage-collected
			r.keep(*l)
		}
	}
}

// readLog reads the entries of the bbolt file at path by walking its tree. If the tree is damaged, readLog also
// scans all pages of the file.
func (r *Remains) readLog(path string) error {
	file, f, err := openBoltFile(path)
	if err != nil {
		return disk.Damaged("log", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return r.readPages(file, uint64(info.Size()/logPageSize))
}

func (r *Remains) readPages(file *boltFile, pages uint64) error {
	m, err := file.meta()
	if err == nil {
		m.used = min(m.used, pages)
		if last, err := file.path(m, logsBucket, indexKey(math.MaxUint64)); err == nil && !last.branch {
			r.EndKnown = true
			r.readLeaf(last) // now, because reading it again may fail
		}
		err = (&boltCheck{boltFile: file, meta: m, visit: r.readLeaf}).tree(m.root, bounds{}, true, 0)
	}
	if err == nil {
		err = r.checkGaps()
	}
	if err != nil {
		r.searchPages(file, pages)
	}
	slices.Sort(r.unreadable)
	for _, index := range r.unreadable {
		if index == r.Last+1 {
			r.Last = index
		}
		r.EndKnown = r.EndKnown && index <= r.Last
	}
	r.End = r.Last
	if err == nil && len(r.unreadable) > 0 {
		err = disk.Damagef("log", "entry %d fails its checksum", r.unreadable[0])
	}
	return err
}

// checkGaps reports damage if there is a gap in the indexes that were found. A log never has gaps, but a damaged
// page can lose entries and still leave a valid tree.
func (r *Remains) checkGaps() error {
	found := slices.AppendSeq(slices.Clone(r.unreadable), maps.Keys(r.entries))
	slices.Sort(found)
	for i := 1; i < len(found); i++ {
		if found[i] > found[i-1]+1 && !slices.Contains(r.unreadable, found[i]) {
			return disk.Damagef("log", "entry %d is missing", found[i-1]+1)
		}
	}
	if len(found) == 0 && !r.EndKnown {
		return disk.Damagef("log", "has lost its list of entries")
	}
	return nil
}

// searchPages reads the entries of every page that looks like a leaf. This includes free pages, which may hold old
// copies of entries, and entries that a later leader has overwritten.
func (r *Remains) searchPages(file *boltFile, pages uint64) {
	var head [8]byte
	for number := uint64(2); number < pages; number++ {
		if file.read(head[:], int64(number)*logPageSize) != nil || binary.NativeEndian.Uint64(head[:]) != number {
			continue
		}
		if p, err := file.page(boltMeta{used: pages}, number); err == nil && !p.branch {
			r.readLeaf(p)
		}
	}
}

// readLeaf adds the entries of p that have a valid checksum to r, and records the other entries as unreadable.
// raft-boltdb encodes entries with MessagePack.
func (r *Remains) readLeaf(p boltPage) {
	for i := range p.count {
		if len(p.key(i)) != len(indexKey(0)) {
			continue
		}
		var l raft.Log
		err := disk.Guarded("log", func() error { return codec.NewDecoderBytes(p.value(i), &codec.MsgpackHandle{}).Decode(&l) })
		if err == nil {
			_, err = unseal(&l)
		}
		if err != nil {
			r.unreadable = append(r.unreadable, binary.BigEndian.Uint64(p.key(i)))
			continue
		}
		r.keep(l)
	}
}

// keep adds l to r. If two entries have the same index, it keeps the entry with the higher term, because that
// entry overwrote the other.
func (r *Remains) keep(l raft.Log) {
	if other, found := r.entries[l.Index]; !found || other.Term < l.Term {
		r.entries[l.Index] = l
	}
	r.Last, r.Term = max(r.Last, l.Index), max(r.Term, l.Term)
}

// Merge adds the entries that were salvaged from the journal's mirror, which is its copy on another drive.
func (r *Remains) Merge(mirror *Remains) {
	for _, l := range mirror.entries {
		r.keep(l)
	}
	r.Last, r.Term = max(r.Last, mirror.Last), max(r.Term, mirror.Term)
}

// After returns the longest run of consecutive entries that starts at index+1. The run ends where an entry is
// missing, the term decreases, or the chain of checksums breaks. term is the term of the entry at index.
func (r *Remains) After(index, term uint64) (entries []raft.Log) {
	for sum := uint32(0); ; index++ {
		l, found := r.entries[index+1]
		if !found {
			return entries
		}
		e, _ := unseal(&l) // the envelope was verified when the entry was read
		if l.Term < term || !e.follows(sum) {
			return entries
		}
		entries, term, sum = append(entries, l), l.Term, e.sum
	}
}

// Replace creates a new journal in cfg.Dir that holds the given entries, as a replacement for the damaged journal.
// It may be used only for a server that is the sole voter. The damaged journal may have reached a later term than
// any that Salvage found, so the new journal's term is r.Term plus a large number, restoredTerms.
func (r *Remains) Replace(cfg Config, entries []raft.Log) (err error) {
	if err := Format(cfg); err != nil {
		return err
	}
	cfg.Covered, cfg.Fail = func() uint64 { return 0 }, func(error) {} // there is no snapshot, and errors are handled through return values
	j, err := Open(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, j.Close()) }()
	for _, l := range entries {
		if err := j.Log.StoreLog(&l); err != nil {
			return fmt.Errorf("log entry %d: %w", l.Index, err)
		}
	}
	return j.Votes.adopt(vote{term: r.Term + restoredTerms})
}
