package chunkstore

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
)

// A drive writes a record each time that it stores, moves or replaces a chunk. (These are not the registry's part
// records.) A record has a sequence number, and later records have higher numbers. A record is deleted by durably
// writing a tombstone, a marker with the record's sequence number.

// Replace implements Replacer. It writes a second record with the same chunk ID and a higher sequence number, and
// then deletes the old record. If a crash leaves both records, the one with the higher sequence number is used.
func (d *Disk) Replace(ctx context.Context, id layout.ChunkID, label []byte) (Writer, error) {
	err := d.admit(ctx, label)
	if err == nil && !d.has(id) {
		err = d.notFoundError()
	}
	if err != nil {
		return nil, fmt.Errorf("replace chunk %s: %w", id, err)
	}
	w := d.newWriter(ctx, id, label)
	w.moving = true
	return &replaceWriter{w}, nil
}

// replaceWriter writes a chunk that replaces an existing chunk with the same ID.
type replaceWriter struct{ *diskWriter }

// Commit implements Writer. It claims (locks) the old chunk, so that no other goroutine can delete or move it
// during the commit. If the old chunk has already been deleted, Commit fails and the chunk stays deleted.
func (w *replaceWriter) Commit() error {
	d := w.disk
	old, err := d.claimExisting(w.id)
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
	d.freeReplaced(old, table, w.emptied)
	return nil
}

// freeReplaced deletes the old record of a chunk whose replacement is durable, and frees the space of the old
// copy. A long chunk stores most of its blocks outside its record; `table` has the positions of those blocks in
// the old copy. `emptied` lists the data files (segments) that hold no chunks any more and can be deleted. If the
// tombstone cannot be written, the space stays allocated until the store is next opened.
func (d *Disk) freeReplaced(old entry, table []place, emptied []*segment) {
	t := tombstone{old.id, old.at.segment, old.sequence}
	if err := d.addTombstones(t); err != nil {
		d.deferTombstones(t)
		d.log.Warn("cannot reclaim the space of a replaced chunk", "chunk", old.id, "err", err)
		return
	}
	d.freeRecords([]entry{old}, table, emptied)
}

// addTombstones durably writes the given tombstones. The same chunks may have older records whose tombstones were
// deferred (see deferTombstones), and addTombstones writes the deferred tombstones first. In the opposite order, a
// crash between the two writes would leave an older record as the chunk's only undeleted record, and the deleted
// chunk would reappear. The caller must have claimed (locked) the chunks.
func (d *Disk) addTombstones(dead ...tombstone) error {
	var deferred []tombstone
	d.mu.Lock()
	for _, t := range dead {
		deferred = append(deferred, d.deferredTombstones[t.id]...)
		delete(d.deferredTombstones, t.id)
	}
	d.mu.Unlock()
	for i := range deferred {
		if err := d.tombstoneBatches.add(deferred[i : i+1]); err != nil {
			d.deferTombstones(deferred[i:]...)
			return err
		}
	}
	return d.tombstoneBatches.add(dead)
}

// deferTombstones keeps tombstones of obsolete records in memory after they could not be written. addTombstones
// writes them before the next tombstone of the same chunk.
func (d *Disk) deferTombstones(deferred ...tombstone) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range deferred {
		d.deferredTombstones[t.id] = append(d.deferredTombstones[t.id], t)
	}
}
