package chunkstore

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Prefetch asks the kernel to read the given chunks into the page cache, up to 8 MiB of each, in the order of
// their positions on the drive. Its only purpose is to save seeks, so it does nothing on a fast drive such as an
// SSD. It may reorder ids, and does not wait for the data. It ignores errors, because the reads that follow will
// report them.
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
		for block := int64(0); block < min(blockCount(c.size), maxWindowBlocks); block += c.adjacentFrames(block) {
			c.request(block, c.adjacentFrames(block))
		}
		c.release()
	}
}
