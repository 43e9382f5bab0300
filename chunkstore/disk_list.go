package chunkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Size implements Replacer.
func (d *Disk) Size(id layout.ChunkID) (bytes int64, found bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	e, found := d.index.find(id)
	return e.size, found
}

// Index implements Replacer.
func (d *Disk) Index(after layout.ChunkID, limit int) []Info {
	entries := d.entries(after, limit)
	infos := make([]Info, len(entries))
	for i, e := range entries {
		infos[i] = Info{ID: e.id, Size: e.size}
	}
	return infos
}

// SortByPosition sorts chunks by where they begin on the drive, so that reading them in that
// order needs few seeks. Chunks that the drive does not have come first.
func (d *Disk) SortByPosition(ids []layout.ChunkID) {
	starts := make(map[layout.ChunkID]place, len(ids))
	for _, id := range ids {
		d.mu.RLock()
		if e, found := d.index.find(id); found {
			c := chunk{entry: e, table: d.index.table(e)}
			starts[id], _ = c.locate(0)
		}
		d.mu.RUnlock()
	}
	slices.SortFunc(ids, func(a, b layout.ChunkID) int {
		x, y := starts[a], starts[b]
		return cmp.Or(cmp.Compare(x.segment, y.segment), cmp.Compare(x.unit, y.unit))
	})
}

func (d *Disk) entries(after layout.ChunkID, limit int) []entry {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.index.after(after, limit)
}

// List implements Store. It takes the IDs from the in-memory index, and reads each chunk's label from the drive. A
// damaged chunk is listed with Size -1.
func (d *Disk) List(ctx context.Context, after layout.ChunkID, limit int) ([]Info, error) {
	infos := []Info{}
	for len(infos) < limit {
		entries := d.entries(after, limit-len(infos))
		if len(entries) == 0 {
			break
		}
		for _, e := range entries {
			info, err := d.stat(ctx, e.id)
			switch {
			case errors.Is(err, ErrNotFound):
				continue // the chunk was deleted after the index was read
			case errors.Is(err, ErrCorrupt):
				info = Info{ID: e.id, Size: -1}
			case err != nil:
				return nil, fmt.Errorf("list chunks: %w", err)
			}
			infos = append(infos, info)
		}
		after = entries[len(entries)-1].id
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("list chunks: %w", err)
	}
	return infos, nil
}
