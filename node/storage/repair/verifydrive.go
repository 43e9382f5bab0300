package repair

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// VerifyDrive reads every chunk of a drive, and returns the damaged ones. Unlike the scrub, it writes nothing, and so
// works on a fenced drive. It fails at the first I/O error, and if there is more damage than HealDrive accepts.
func VerifyDrive(ctx context.Context, d *chunkstore.Disk, progress func(verified, total int64)) (damaged []layout.ChunkID, err error) {
	var verified, total int64
	for batch := range indexBatches(d) {
		for _, info := range batch {
			total += info.Size
		}
	}
	for batch := range indexBatches(d) {
		ids := make([]layout.ChunkID, len(batch))
		for i, info := range batch {
			ids[i] = info.ID
		}
		d.SortByPosition(ids)
		for _, id := range ids {
			size, _ := d.Size(id)
			switch err := Verify(ctx, d, id, size); {
			case err == nil, errors.Is(err, chunkstore.ErrNotFound):
			case errors.Is(err, syscall.EIO), !errors.Is(err, chunkstore.ErrCorrupt):
				return nil, err
			case len(damaged) == maxHealItems:
				return nil, fmt.Errorf("more than %d chunks are damaged", maxHealItems)
			default:
				damaged = append(damaged, id)
			}
			verified += size
			progress(min(verified, total), total)
		}
	}
	return damaged, nil
}

func indexBatches(d *chunkstore.Disk) func(func([]chunkstore.Info) bool) {
	return func(yield func([]chunkstore.Info) bool) {
		batch := d.Index(layout.ChunkID{}, batchChunks)
		for len(batch) > 0 && yield(batch) {
			batch = d.Index(batch[len(batch)-1].ID, batchChunks)
		}
	}
}

// HealDrive heals the damaged chunks that VerifyDrive has found, and all chunks that the drive lacks. It blocks while
// healing is paused. Later passes retry what it has to leave.
func (h *Healer) HealDrive(ctx context.Context, damaged []layout.ChunkID) (Healed, error) {
	h.mu.Lock()
	for _, id := range damaged {
		h.doubted[id] = true
	}
	h.mu.Unlock()
	h.notes.wantSweep(false)
	return h.Sweep(ctx)
}
