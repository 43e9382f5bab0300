package chunkstore

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
)

// Replace implements Replacer. It writes a second record with the same chunk ID and a higher sequence number, and
// then deletes the old record. If a crash leaves both records, the one with the higher sequence number is used.
func (d *Disk) Replace(ctx context.Context, id layout.ChunkID, label []byte) (Writer, error) {
	err := d.admit(ctx, label)
	if err == nil && !d.has(id) {
		err = d.absent()
	}
	if err != nil {
		return nil, fmt.Errorf("replace chunk %s: %w", id, err)
	}
	w := d.newWriter(ctx, id, label)
	w.moving = true
	return &successor{w}, nil
}

// replaceWriter writes a chunk that replaces an existing chunk with the same ID.
type successor struct{ *diskWriter }

// Commit implements Writer. It claims the old chunk, so that no other goroutine can delete or move it during the
// commit. If the old chunk has already been deleted, Commit fails and the chunk stays deleted.
func (w *successor) Commit() error {
	d := w.disk
	old, err := d.condemn(w.id)
	if err != nil {
		err = w.fail(err)
		w.Abort()
		return err
	}
	defer d.unclaim(w.id)
	d.mu.RLock()
	table := d.index.table(old)
	d.mu.RUnlock()
	if err := w.diskWriter.Commit(); err != nil {
		return err
	}
	d.bereave(old, table, w.emptied)
	return nil
}

// freeReplaced deletes an old record whose replacement is durable, and frees its space. If the tombstone (the
// durable marker of the deletion) cannot be written, the space stays allocated until the store is next opened.
func (d *Disk) bereave(old entry, table []place, emptied []*segment) {
	t := tombstone{old.id, old.at.segment, old.sequence}
	if err := d.entomb(t); err != nil {
		d.haunt(t)
		d.log.Warn("cannot reclaim the space of a replaced chunk", "chunk", old.id, "err", err)
		return
	}
	d.giveBack([]entry{old}, table, emptied)
}

// addTombstones durably writes the given tombstones. It first writes any deferred tombstones of older records of
// the same chunks. In the opposite order, a crash in between would bring an older record back. The caller must
// have claimed the chunks.
func (d *Disk) entomb(dead ...tombstone) error {
	var ghosts []tombstone
	d.mu.Lock()
	for _, t := range dead {
		ghosts = append(ghosts, d.ghosts[t.id]...)
		delete(d.ghosts, t.id)
	}
	d.mu.Unlock()
	for i := range ghosts {
		if err := d.bury.add(ghosts[i : i+1]); err != nil {
			d.haunt(ghosts[i:]...)
			return err
		}
	}
	return d.bury.add(dead)
}

// deferTombstones keeps tombstones of obsolete records in memory after they could not be written. addTombstones
// writes them before the next tombstone of the same chunk.
func (d *Disk) haunt(ghosts ...tombstone) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range ghosts {
		d.ghosts[t.id] = append(d.ghosts[t.id], t)
	}
}
