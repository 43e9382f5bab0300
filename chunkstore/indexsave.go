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

// The index file is rewritten after minChanges segments have been added or deleted, and after more
// on a large drive. The file then costs about 1% of the writes that made it stale, and a start reads at most
// 650 footers of a drive with 60,000 segments and 100 million chunks.
const (
	minChanges        = 32
	chunksPerChange   = 200_000
	segmentsPerChange = 500

	// indexSyncBytes is how much of the file is written between syncs, so that commits never wait for much of it.
	indexSyncBytes = 8 << 20
	// indexBytesPerChunk is a generous estimate, for checking the free space.
	indexBytesPerChunk = 32
)

// indexSaver writes the index file in the background.
type indexSaver struct {
	keeper               // its own, because a compaction can take long
	changes atomic.Int64 // segments added or deleted since the last attempt began
	queued  atomic.Bool
	ready   atomic.Bool // the store has opened
}

// noteSegmentChanges counts segments that were added or deleted, and has the index file rewritten
// when that is due. The caller does not hold d.mu.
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

// writeIndex copies the index while it changes. A segment that was sealed beforehand gains no
// records, so the copy has all that are still live in it. A start ignores those of other segments.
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
	withGhosts := d.segmentsWithGhosts()
	d.bury.running.Lock()
	tombstones := maps.Clone(d.graves.graves)
	d.bury.running.Unlock()
	saved := make([]savedSegment, 0, len(sealed))
	for _, s := range sealed {
		if err := d.closing.Err(); err != nil {
			return err
		}
		if !withGhosts[s.number] && d.restamp(s) {
			saved = append(saved, savedSegment{s.number, s.next, s.salt, uint64(tombstones[s.number]), s.stamp})
		}
	}
	if err := out.finish(saved); err != nil {
		return err
	}
	return w.sync()
}

// segmentsWithGhosts waits for the moves and replacements in progress, and returns the segments with
// a record that has left the index without a tombstone. A start must find that record and write the
// tombstone, or it could come back after its successor is deleted.
func (d *Disk) segmentsWithGhosts() map[uint32]bool {
	segments := map[uint32]bool{}
	add := func(ghosts []tombstone) {
		for _, t := range ghosts {
			segments[t.segment] = true
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, ghosts := range d.ghosts {
		add(ghosts)
	}
	for _, id := range slices.Collect(maps.Keys(d.claimed)) {
		for d.claimed[id] {
			d.unclaimed.Wait()
		}
		add(d.ghosts[id])
	}
	return segments
}

// restamp updates the stamp of a sealed segment, and reports whether its header and footer are
// intact. It reads them only if the segment is new, or something else has changed its file.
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

// syncingWriter appends to the index file until the store closes.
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
