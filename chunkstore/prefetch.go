package chunkstore

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Prefetch has a slow drive read chunks into the page cache in the order of their positions, up to
// one read-ahead window of each. It sorts ids, and does not wait for the data. It ignores errors,
// which the reads that follow report.
func (d *Disk) Prefetch(ctx context.Context, ids []layout.ChunkID) {
	if d.medium.get() == vfs.Fast {
		return
	}
	d.SortByPosition(ids)
	select {
	case d.ahead.turn <- struct{}{}:
		defer func() { <-d.ahead.turn }()
	case <-ctx.Done():
	}
	for _, id := range ids {
		if ctx.Err() != nil {
			return
		}
		c, err := d.acquire(id)
		if err != nil {
			continue
		}
		for block := int64(0); block < min(blockCount(c.size), maxWindowBlocks); block += c.together(block) {
			c.request(block, c.together(block))
		}
		c.release()
	}
}
