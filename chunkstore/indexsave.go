package chunkstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync/atomic"

	"github.com/partstore/partstore/internal/vfs"
)

// A drive's chunks are appended to files called segments. Writing, moving or replacing a chunk adds a record to a
// segment, and a record is deleted by writing a marker called a tombstone. A segment that has stopped growing is
// sealed: it ends with a footer that lists its records. The index file is a saved copy of the in-memory index of
// chunks, which lets a drive open without reading every footer. See "The index file" in DESIGN.md.
//
// Each segment that is added or deleted counts as one change. The index file is rewritten when the number of
// changes reaches
//
//	minChanges + chunks/chunksPerChange + segments/segmentsPerChange
//
// where `chunks` and `segments` are the totals of the drive. At that rate, rewriting adds about 1% to the data
// written. Opening a drive reads the footers of the segments added since the last rewrite. On a drive with 60,000
// segments and 100 million chunks, that is at most about 650 footers.
const (
	minChanges        = 32
	chunksPerChange   = 200_000
	segmentsPerChange = 500

	// indexSyncBytes is how much of the index file is written between syncs. The sync that commits a chunk may
	// have to wait for unsynced data of the index file, so this limits the delay.
	indexSyncBytes = 8 << 20
	// indexBytesPerChunk is a generous estimate of the file's size per chunk, used to check the free space.
	indexBytesPerChunk = 32
)

// indexSaver writes the index file in the background.
type indexSaver struct {
	taskQueue              // separate from Disk.taskQueue, so that long tasks in one do not delay the other
	changes   atomic.Int64 // number of segments added or deleted since saveIndex last started
	queued    atomic.Bool
	ready     atomic.Bool // the store has finished opening, and has no unread files
}

// startIndexSaver allows rewrites of the index file. The index must have every record of the drive.
func (d *Disk) startIndexSaver() {
	d.saver.ready.Store(true)
	d.noteSegmentChanges(0)
}

// noteSegmentChanges counts n segments that were added or deleted, and schedules a rewrite of the index file if
// one is due. The caller must not hold d.mu.
func (d *Disk) noteSegmentChanges(n int64) {
	d.saver.changes.Add(n)
	if !d.saver.ready.Load() || !d.indexFileIsDue() || d.saver.queued.Swap(true) {
		return
	}
	d.saver.add(func() {
		d.saver.queued.Store(false)
		if !d.indexFileIsDue() {
			return
		}
		if err := d.saveIndex(); err != nil && d.closing.Err() == nil {
			d.log.Warn("cannot write the index file of a drive; its next start may take longer", "dir", d.cfg.Dir, "err", err)
		}
	})
}

func (d *Disk) indexFileIsDue() bool {
	u := d.Usage()
	return d.saver.changes.Load() >= int64(minChanges+u.Chunks/chunksPerChange+u.Segments/segmentsPerChange)
}

// saveIndex replaces the index file. If it fails, the previous file remains valid.
func (d *Disk) saveIndex() error {
	d.saver.changes.Store(0)
	if err := errors.Join(d.closing.Err(), d.Fenced(), d.Missing()); err != nil {
		return err
	}
	space, err := d.Space()
	if err != nil {
		return err
	}
	if space.FreeBytes < int64(d.Usage().Chunks)*indexBytesPerChunk+indexBuffer {
		return ErrFull
	}
	name := path.Join(d.cfg.Dir, indexName)
	if err := d.removeUnfinishedIndex(); err != nil {
		return err
	}
	f, err := d.fs.Create(name+tempSuffix, vfs.Buffered)
	if err != nil {
		return err
	}
	if err = errors.Join(d.writeIndex(&syncingWriter{disk: d, file: f}), f.Close()); err == nil {
		err = d.fs.Rename(name+tempSuffix, name)
	}
	if err != nil {
		return errors.Join(err, d.removeUnfinishedIndex())
	}
	return d.syncDir(d.cfg.Dir)
}

func (d *Disk) removeUnfinishedIndex() error {
	if err := d.fs.Remove(path.Join(d.cfg.Dir, indexName+tempSuffix)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// writeIndex copies the in-memory index to the index file, while other goroutines may be changing the index. The
// file also lists the segments for which the copy is complete. Only a segment that was sealed before the copy
// began can be listed: it gets no new records, so the copy cannot miss any of its undeleted records. The copy may
// also have entries for segments that are not listed; those entries are ignored when the file is loaded.
func (d *Disk) writeIndex(w *syncingWriter) error {
	d.mu.RLock()
	sealed := slices.DeleteFunc(slices.Collect(maps.Values(d.segments)), func(s *segment) bool { return !s.sealed })
	d.mu.RUnlock()
	slices.SortFunc(sealed, func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
	out, err := newIndexEncoder(w, d.id)
	if err != nil {
		return err
	}
	for p := range d.indexPages {
		if err := out.page(p); err != nil {
			return err
		}
	}
	withDeferred := d.segmentsWithDeferredTombstones()
	d.tombstoneBatches.running.Lock()
	tombstones := maps.Clone(d.tombstoneFile.bySegment)
	d.tombstoneBatches.running.Unlock()
	saved := make([]savedSegment, 0, len(sealed))
	for _, s := range sealed {
		if err := d.closing.Err(); err != nil {
			return err
		}
		if !withDeferred[s.number] && d.restamp(s) {
			saved = append(saved, savedSegment{s.number, s.next, s.salt, uint64(tombstones[s.number]), s.stamp})
		}
	}
	if err := out.finish(saved); err != nil {
		return err
	}
	return w.sync()
}

// segmentsWithDeferredTombstones returns the segments that hold an obsolete record whose tombstone could not be
// written yet. A record becomes obsolete when its chunk is moved or replaced, so the function first waits for the
// moves and replacements in progress.
//
// The index file must not list these segments. The obsolete record is not in the index, so the next time the drive
// is opened, the record can be found only in the segment's footer. The footer is read only if the segment is not
// listed. Finding the record lets the drive write the missing tombstone. Without that tombstone, the obsolete
// record could bring the chunk back after its newer record is deleted.
func (d *Disk) segmentsWithDeferredTombstones() map[uint32]bool {
	segments := map[uint32]bool{}
	add := func(deferred []tombstone) {
		for _, t := range deferred {
			segments[t.segment] = true
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, deferred := range d.deferredTombstones {
		add(deferred)
	}
	for _, id := range slices.Collect(maps.Keys(d.claimed)) {
		for d.claimed[id] {
			d.unclaimed.Wait()
		}
		add(d.deferredTombstones[id])
	}
	return segments
}

// restamp updates the stamp of a sealed segment, and reports whether the segment's header and footer are intact.
// The stamp (see fileStamp) holds the file's size and modification time from when the header and footer were last
// known to be intact. restamp reads the header and footer only if there is no stamp yet, or the file no longer
// matches it. Holes that were punched to free deleted chunks do not count as a mismatch.
func (d *Disk) restamp(s *segment) bool {
	info, err := d.fs.Stat(s.path)
	if err != nil {
		return false
	}
	d.mu.RLock()
	live := s.live
	d.mu.RUnlock()
	if !s.stamp.matches(info, s.stamp.Live-live) {
		check := scan{segment: d.segment(s.number), buffer: new([]byte)}
		defer check.segment.remove() // closes the file
		if check.readHeader() != nil || check.readFooter() != nil || check.segment.salt != s.salt || check.segment.next != s.next {
			s.stamp = fileStamp{}
			return false
		}
	}
	s.stamp = stampOf(info, live)
	return true
}

// syncingWriter appends to the index file and syncs it every indexSyncBytes. Its writes fail once the store is
// closing.
type syncingWriter struct {
	disk            *Disk
	file            vfs.File
	written, synced int64
}

func (w *syncingWriter) Write(b []byte) (int, error) {
	if err := w.disk.closing.Err(); err != nil {
		return 0, err
	}
	n, err := w.file.WriteAt(b, w.written)
	if w.written += int64(n); err == nil && w.written-w.synced >= indexSyncBytes {
		err = w.sync()
	}
	return n, err
}

func (w *syncingWriter) sync() error {
	if err := w.disk.Fenced(); err != nil {
		return err
	}
	w.synced = w.written
	if err := w.file.Sync(); err != nil {
		return w.disk.repeatableSyncError(fmt.Errorf("sync the index file: %w", err))
	}
	return nil
}
