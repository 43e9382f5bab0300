package chunkstore

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// A file is unread if a read that was needed to list the store's chunks failed while the store was opened. An
// unread segment may hold records that are not in the index, and their pieces may be in any other segment. The store
// therefore keeps all segments that it found: it does not seal, compact or delete them, and punches holes only for
// chunks that are deleted. That ends when the store is opened without an error, or with DiscardUnread. See "Read
// errors" in DESIGN.md.

// UnreadFile is a segment, or the tombstones file, that could not be read completely.
type UnreadFile struct {
	Name string // relative to the store's directory
	Err  error
}

// failedRead is an I/O error, and the range of a file that caused it.
type failedRead struct {
	error
	path   string
	offset int64
	length int
}

func (f *failedRead) Unwrap() []error { return []error{ErrCorrupt, ErrUnreadable, f.error} }

// readFailures remembers the first and the last failed read that was made for one file. Repeating them all could
// take hours, because a drive needs seconds to give up on a sector.
type readFailures struct{ first, last *failedRead }

// note records err if it is a failed read, and returns it unchanged.
func (r *readFailures) note(err error) error {
	if failed, ok := errors.AsType[*failedRead](err); ok {
		if r.first == nil {
			r.first = failed
		}
		r.last = failed
	}
	return err
}

func (r *readFailures) any() bool { return r.first != nil }

// unreadState describes the unread files of a store. It does not change once the store is open.
type unreadState struct {
	files          []UnreadFile
	reads          []*failedRead
	tombstoneUnits []int64 // the units of the tombstones file that could not be read
	lowestSegment  uint32  // the number of the oldest unread segment, or 0 if there is none
	kept           []*segment
}

func (u *unreadState) add(name string, failures readFailures) {
	u.files = append(u.files, UnreadFile{name, failures.first})
	u.reads = append(u.reads, failures.first)
	if failures.last != failures.first {
		u.reads = append(u.reads, failures.last)
	}
}

// keepUnread protects all segments if any file is unread. scans must be sorted by segment number.
func (d *Disk) keepUnread(scans []*scan, tombstones *tombstoneSummary) {
	u := &unreadState{tombstoneUnits: tombstones.unreadUnits}
	if tombstones.failures.any() {
		u.add(tombstonesName, tombstones.failures)
	}
	for _, s := range scans {
		if !s.failures.any() {
			continue
		}
		u.add(path.Join(segmentsName, segmentName(s.segment.number)), s.failures)
		if u.lowestSegment == 0 {
			u.lowestSegment = s.segment.number
		}
	}
	if len(u.files) == 0 {
		return
	}
	for _, s := range scans {
		s.segment.kept = true
		u.kept = append(u.kept, s.segment)
	}
	d.unread.Store(u)
	d.log.Error("cannot read some files of a drive; keeping them and serving the other chunks; check the kernel log",
		"dir", d.cfg.Dir, "files", len(u.files), "first", u.files[0].Name, "err", u.files[0].Err)
}

// UnreadFiles returns the files that could not be read when the store was opened. While there are any, the store
// may have chunks that it neither lists nor finds, so ErrNotFound proves nothing. The caller must not change the result.
func (d *Disk) UnreadFiles() []UnreadFile {
	if u := d.unread.Load(); u != nil {
		return u.files
	}
	return nil
}

// RetryUnread repeats reads that failed when the store was opened, and reports whether one of them works now. Opening
// the store again may then find more chunks.
func (d *Disk) RetryUnread() bool {
	u := d.unread.Load()
	return u != nil && slices.ContainsFunc(u.reads, func(r *failedRead) bool { return d.repeatRead(r) == nil })
}

func (d *Disk) repeatRead(r *failedRead) error {
	if _, err := d.fs.Stat(r.path); err != nil {
		return err
	}
	f, err := d.fs.Open(r.path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(io.Discard, io.NewSectionReader(f, r.offset, int64(r.length)))
	return err
}

// MayReplaceUnread reports whether a chunk was written late enough to be the new copy of a chunk in an unread segment.
func (d *Disk) MayReplaceUnread(id layout.ChunkID) bool {
	u := d.unread.Load()
	if u == nil || u.lowestSegment == 0 {
		return false
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	e, found := d.index.find(id)
	return found && sequenceRange(e.sequence) > u.lowestSegment
}

// DiscardUnread permanently gives up whatever could not be read when the store was opened, and frees its space. All
// chunks that the store lists remain. Call it only if every chunk that is needed is listed and verified, or if an
// operator has accepted the loss.
func (d *Disk) DiscardUnread() error {
	d.compactor.running <- struct{}{}
	defer func() { <-d.compactor.running }()
	u := d.unread.Load()
	if u == nil {
		return nil
	}
	if err := errors.Join(d.closing.Err(), d.Fenced()); err != nil {
		return err
	}
	if err := d.discardTombstones(u.tombstoneUnits); err != nil {
		return fmt.Errorf("rewrite the tombstones: %w", err)
	}
	d.unread.Store(nil)
	d.log.Warn("discarding the data of a drive that could not be read", "dir", d.cfg.Dir, "files", len(u.files), "first", u.files[0].Name)
	d.cleanUp(u.kept)
	d.pruneChecked.Store(false)
	d.compactSoon()
	d.startIndexSaver()
	return d.Fenced()
}

// discardTombstones rewrites the tombstones file without the given units. It omits them even if they can be read by
// now, because the index was built without them.
func (d *Disk) discardTombstones(units []int64) error {
	if len(units) == 0 {
		return nil
	}
	d.tombstoneBatches.running.Lock()
	defer d.tombstoneBatches.running.Unlock()
	if err := d.tombstoneFile.rewriteWithout(nil, units); err != nil {
		return d.writeOrSyncError(err)
	}
	return nil
}
