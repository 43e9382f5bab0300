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

// Delete implements Store.
func (d *Disk) Delete(ctx context.Context, id layout.ChunkID) error {
	return d.DeleteAll(ctx, []layout.ChunkID{id})[0]
}

// DeleteAll deletes chunks together and returns what Delete would for each of them. They share
// one sync. If they are many, the space of small ones comes back shortly after the call.
func (d *Disk) DeleteAll(ctx context.Context, ids []layout.ChunkID) []error {
	// Claims are taken in the order of the IDs, so that two calls cannot wait for each other.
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

// maxDeletes is how many chunks are deleted by one sync. Their tombstones fit into the space
// that is reserved for them on a full drive.
const maxDeletes = 512

// deleteBatch deletes chunks whose IDs ascend, and notes the errors in failed.
func (d *Disk) deleteBatch(ctx context.Context, ids []layout.ChunkID, failed map[layout.ChunkID]error) {
	var entries []entry
	var dead []tombstone
	refused := errors.Join(ctx.Err(), d.Fenced())
	for _, id := range ids {
		if refused != nil {
			failed[id] = refused
			continue
		}
		e, err := d.condemn(id)
		if err != nil {
			failed[id] = err
			continue
		}
		defer d.unclaim(id)
		entries, dead = append(entries, e), append(dead, tombstone{id, e.at.segment, e.sequence})
	}
	// If the reserve is nearly used up, smaller batches may still fit, and they free space.
	for size := len(dead); len(dead) > 0; size = min(size, len(dead)) {
		err := d.entomb(dead[:size]...)
		switch {
		case err == nil:
			d.forget(entries[:size]...)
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

// condemn finds a chunk and claims it, so that nobody else moves or deletes it.
// Whoever is doing so is waited for: only then is it known what becomes of it.
func (d *Disk) condemn(id layout.ChunkID) (entry, error) {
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
		return entry{}, d.absent()
	}
	return e, nil
}

// exists reports whether a segment is there, of use or not. The caller holds d.mu.
func (d *Disk) exists(number uint32) bool {
	return d.segments[number] != nil || d.strange[number] || d.removing[number]
}

// claim reserves the ID of a chunk about to be committed.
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

// forget drops chunks that are durably dead and gives their room back.
func (d *Disk) forget(entries ...entry) {
	var pieces []place
	var emptied []*segment
	d.mu.Lock()
	for _, e := range entries {
		pieces = append(pieces, d.index.table(e)...)
		emptied = append(emptied, d.hide(e.id)...)
	}
	d.mu.Unlock()
	d.giveBack(entries, pieces, emptied)
}

// giveBack frees the room of records that are durably dead and not shown any
// more, and of their pieces.
func (d *Disk) giveBack(entries []entry, pieces []place, emptied []*segment) {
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

// writeTombstones makes the deletion of chunks durable. Without any, it only tidies the file.
func (d *Disk) writeTombstones(tombstones []tombstone) error {
	if err := d.Fenced(); err != nil {
		return err
	}
	if err := d.tidyGraves(); err != nil || len(tombstones) == 0 {
		return err
	}
	if err := d.graves.add(tombstones); err != nil {
		return d.graveError(err)
	}
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, tombstonesName)); err != nil {
		return errors.Join(ErrUnavailable, err)
	}
	return nil
}

func (d *Disk) graveError(err error) error {
	if _, ok := errors.AsType[*syncError](err); ok {
		return d.repeatableSyncError(err)
	}
	return d.writeError(err)
}

// tidyGraves drops the tombstones of segments that are gone, once they are at least half of all. It
// must be certain that those segments will not be back after a crash.
func (d *Disk) tidyGraves() error {
	if d.tidied.Swap(true) {
		return nil
	}
	gone, obsolete, total := map[uint32]bool{}, 0, 0
	d.mu.RLock()
	for number, n := range d.graves.graves {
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
		return nil // another time, when there is space for both files
	}
	if err := d.syncDir(d.segmentsDir()); err != nil {
		return err
	}
	err := d.graves.dropSegments(gone)
	if err != nil {
		err = d.graveError(err)
	}
	if errors.Is(err, ErrFull) {
		return nil
	}
	return err
}

// drop removes a segment without live chunks. A crash may bring it back; its
// tombstones are kept until it cannot.
func (d *Disk) drop(s *segment) {
	d.mu.Lock()
	delete(d.segments, s.number)
	d.removing[s.number] = true
	d.mu.Unlock()
	if s.inUse() {
		_, _ = s.file() // for the readers of moved chunks; they report an error themselves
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
	d.tidied.Store(false)
	d.compactor.freed.Store(true)
}

// absent is the error for a chunk that is not in the index: ErrNotFound,
// unless the whole directory is gone (a drive that fell out), which says nothing.
func (d *Disk) absent() error {
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, identityName)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return ErrNotFound
}
