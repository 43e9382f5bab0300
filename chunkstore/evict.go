package chunkstore

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Evict asks the kernel to remove a chunk from the page cache. A caller that reads everything once thereby reuses the
// same memory, instead of displacing what others have cached. Chunks without pieces are not worth a system call.
func (d *Disk) Evict(id layout.ChunkID) {
	c, err := d.acquire(id)
	if err != nil {
		return
	}
	defer c.release()
	if len(c.table) == 0 {
		return
	}
	// The kernel keeps large pages that lie partly outside a range, so adjacent pieces are evicted together.
	start, units := c.table[0], uint32(0)
	for _, piece := range c.table {
		if piece.segment != start.segment || piece.unit != start.unit+units {
			c.evict(start, units)
			start, units = piece, 0
		}
		units += pieceUnits
	}
	c.evict(start, units)
	c.evict(c.at, c.units())
}

func (c *chunk) evict(start place, units uint32) {
	c.advise(vfs.Evict, start, 0, int64(units)*unitSize)
}
