package chunkstore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are stored in files called segments. Each chunk has one record, which holds its last blocks and its
// header. Any earlier blocks are stored in groups of eight, called pieces. A chunk is deleted by appending a
// tombstone, an entry that marks its record as deleted, to the drive's tombstones file. The chunk's space is then
// freed by punching holes in its segments.

// Delete implements Store. It writes and syncs a tombstone for the chunk's record. It then removes the chunk from
// the in-memory index and frees its space. See "Deleting" in DESIGN.md.
func (d *Disk) Delete(ctx context.Context, id layout.ChunkID) error {
	return d.DeleteAll(ctx, []layout.ChunkID{id})[0]
}

// DeleteAll deletes several chunks, and returns for each of them the error that Delete would return. Up to 512
// chunks share one sync. If there are many chunks, some of their space is freed in the background, shortly after
// the call returns.
func (d *Disk) DeleteAll(ctx context.Context, ids []layout.ChunkID) []error {
	// Chunks are locked (see claimExisting) in the order of their IDs, so that two calls cannot deadlock.
	sorted := slices.Compact(slices.SortedFunc(slices.Values(ids), layout.ChunkID.Compare))
	failed := map[layout.ChunkID]error{}
	for batch := range slices.Chunk(sorted, maxDeletes) {
		d.deleteBatch(ctx, batch, failed)
	}
	errs := make([]error, len(ids))
	for i, id := range ids {
		if err := failed[id]; err != nil {
			errs[i] = fmt.Errorf("delete chunk %s: %w", id, err)
		}
	}
	return errs
}

// maxDeletes is the largest number of chunks that are deleted with one sync. The tombstones file keeps enough
// space reserved for that many tombstones, so that chunks can be deleted from a full drive.
const maxDeletes = 512

// deleteBatch deletes the chunks in ids, which must be sorted, and adds any errors to the map `failed`.
func (d *Disk) deleteBatch(ctx context.Context, ids []layout.ChunkID, failed map[layout.ChunkID]error) {
	var entries []entry
	var dead []tombstone
	refused := errors.Join(ctx.Err(), d.Fenced())
	for _, id := range ids {
		if refused != nil {
			failed[id] = refused
			continue
		}
		e, err := d.claimExisting(id)
		if err != nil {
			failed[id] = err
			continue
		}
		defer d.unclaim(id)
		entries, dead = append(entries, e), append(dead, tombstone{id, e.at.segment, e.sequence})
	}
	// On a full drive, the reserved space that remains in the tombstones file may be too small for the whole
	// batch. Halve the batch until it fits. Deleting that smaller batch frees space for the tombstones of the
	// other chunks.
	for size := len(dead); len(dead) > 0; size = min(size, len(dead)) {
		err := d.addTombstones(dead[:size]...)
		switch {
		case err == nil:
			d.removeDeleted(entries[:size]...)
			entries, dead = entries[size:], dead[size:]
		case errors.Is(err, ErrFull) && size > 1:
			size /= 2
		default:
			for _, t := range dead {
				failed[t.id] = err
			}
			return
		}
	}
}

// claimExisting looks up a chunk and claims it. A claim is a lock on a chunk ID that keeps other goroutines from
// moving, replacing or deleting the chunk. If the chunk is already claimed, claimExisting waits and looks it up
// again, because the other goroutine may move or delete it. The caller must call unclaim.
func (d *Disk) claimExisting(id layout.ChunkID) (entry, error) {
	d.mu.Lock()
	e, found := d.index.find(id)
	for found && d.claimed[id] {
		d.unclaimed.Wait()
		e, found = d.index.find(id)
	}
	if found {
		d.claimed[id] = true
	}
	d.mu.Unlock()
	if !found {
		return entry{}, d.notFoundError()
	}
	return e, nil
}

// exists reports whether the file of a segment may exist, even if the segment is unreadable or being removed. The
// caller holds d.mu.
func (d *Disk) exists(number uint32) bool {
	return d.segments[number] != nil || d.unusable[number] || d.removing[number]
}

// claim claims (locks) the ID of a new chunk that is about to be committed. It returns ErrExists if the chunk
// exists or its ID is already claimed.
func (d *Disk) claim(id layout.ChunkID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, found := d.index.find(id); found || d.claimed[id] {
		return ErrExists
	}
	d.claimed[id] = true
	return nil
}

func (d *Disk) unclaim(id layout.ChunkID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.claimed, id)
	d.unclaimed.Broadcast()
}

// removeDeleted removes chunks from the in-memory index, and frees their space. Their tombstones must be durable.
func (d *Disk) removeDeleted(entries ...entry) {
	var pieces []place
	var emptied []*segment
	d.mu.Lock()
	for _, e := range entries {
		pieces = append(pieces, d.index.table(e)...)
		emptied = append(emptied, d.unpublish(e.id)...)
	}
	d.mu.Unlock()
	d.freeRecords(entries, pieces, emptied)
}

// freeRecords frees the space of the given records (entries) and of their chunks' pieces. It also deletes the
// given segments, which hold no chunks any more. The records must have durable tombstones and must no longer be in
// the index.
func (d *Disk) freeRecords(entries []entry, pieces []place, emptied []*segment) {
	for _, s := range emptied {
		d.drop(s)
	}
	records := make([]extent, len(entries))
	for i, e := range entries {
		records[i] = e.extent()
	}
	d.punchRecords(records)
	d.punchAll(pieces, pieceUnits)
}

// writeTombstones appends tombstones to the tombstones file and syncs the file. It first calls pruneTombstones, so
// passing an empty list only prunes the file.
func (d *Disk) writeTombstones(tombstones []tombstone) error {
	if err := d.Fenced(); err != nil {
		return err
	}
	if err := d.pruneTombstones(); err != nil || len(tombstones) == 0 {
		return err
	}
	if err := d.tombstoneFile.add(tombstones); err != nil {
		return d.writeOrSyncError(err)
	}
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, tombstonesName)); err != nil {
		return errors.Join(ErrUnavailable, err)
	}
	return nil
}

// writeOrSyncError takes an error from writing or syncing the tombstones file or a segment's footer (its list of
// records), and converts it to one of the errors of the Store interface. If the error means that data may have
// been lost, writeOrSyncError also fences the store, which stops all writes.
func (d *Disk) writeOrSyncError(err error) error {
	if _, ok := errors.AsType[*syncError](err); ok {
		return d.repeatableSyncError(err)
	}
	return d.writeError(err)
}

// pruneTombstones rewrites the tombstones file without the obsolete tombstones, which are those of deleted
// segments. It does so only if there are at least minObsolete of them and they make up at least half of the file.
// It first syncs the segment directory, so that a crash cannot bring back a segment whose tombstones are gone.
func (d *Disk) pruneTombstones() error {
	if d.pruneChecked.Swap(true) || d.unread.Load() != nil {
		return nil
	}
	gone, obsolete, total := map[uint32]bool{}, 0, 0
	d.mu.RLock()
	for number, n := range d.tombstoneFile.bySegment {
		total += n
		if !d.exists(number) {
			gone[number] = true
			obsolete += n
		}
	}
	d.mu.RUnlock()
	if obsolete < minObsolete || obsolete < total/2 {
		return nil
	}
	if space, err := d.fs.Space(d.cfg.Dir); err == nil && space.Free < 2*int64(total-obsolete)*tombstoneSize {
		return nil // no space for the rewritten file; pruning is tried again after the next segment is deleted
	}
	if err := d.syncDir(d.segmentsDir()); err != nil {
		return err
	}
	err := d.tombstoneFile.rewriteWithout(gone, nil)
	if errors.Is(err, errTombstonesUnread) { // new tombstones can still be appended
		d.log.Warn("cannot shorten the tombstones file; check the drive", "dir", d.cfg.Dir, "err", err)
		return nil
	}
	if err != nil {
		err = d.writeOrSyncError(err)
	}
	if errors.Is(err, ErrFull) {
		return nil
	}
	return err
}

// drop deletes a segment that holds no chunks any more. The directory is not synced, so a crash may bring the file
// back. The segment's tombstones are therefore kept until pruneTombstones has synced the directory.
func (d *Disk) drop(s *segment) {
	d.mu.Lock()
	if d.segments[s.number] != s || s.kept || d.marksSequenceRange(s) {
		d.mu.Unlock()
		return
	}
	delete(d.segments, s.number)
	d.removing[s.number] = true
	d.mu.Unlock()
	if s.inUse() {
		// Compaction may have moved the chunks to another segment while readers are still using this one. Readers
		// open the file only when they first read it, so open it for them now, before it is removed. If opening
		// fails, their reads report the error.
		_, _ = s.file()
	}
	s.remove()
	d.noteSegmentChanges(1)
	if d.Fenced() != nil {
		return
	}
	err := d.fs.Remove(s.path)
	if vfs.IsFull(err) && releaseSpare(d.fs, d.cfg.Dir) {
		err = d.fs.Remove(s.path)
	}
	if err != nil {
		d.log.Warn("cannot delete an empty segment", "segment", segmentName(s.number), "err", err)
		return
	}
	d.mu.Lock()
	delete(d.removing, s.number)
	d.mu.Unlock()
	d.totalUnits.Add(-s.bodyUnits())
	d.pruneChecked.Store(false)
	d.compactor.freed.Store(true)
}

// notFoundError returns the error for a chunk that is not in the index. Normally that is ErrNotFound. But if the
// file that holds the store's ID is inaccessible, the drive may be disconnected. The error is then ErrUnavailable,
// which tells the caller that the chunk may or may not exist.
func (d *Disk) notFoundError() error {
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, identityName)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return ErrNotFound
}
