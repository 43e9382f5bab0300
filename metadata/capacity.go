package metadata

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/journal"
)

// MaxParts is what one registry was measured to hold within its bounds of
// memory, restart and listing (docs/reference/benchmarks.md). It works beyond, slower.
const MaxParts = 100_000_000

// Capacity is how full this node's copy of the registry is.
type Capacity struct {
	Rows      RowCounts
	Estimated bool // Rows.Memory and Rows.Internal are estimates

	RowsBytes      int64 // tables on disk, those of them included that only snapshots still have
	LogBytes       int64 // the file of the log, which never shrinks
	SnapshotBytes  int64 // what the kept snapshots would be as files of their own
	MemoryBytes    int64 // caches and rows not yet on disk
	AppliedIndex   uint64
	SnapshotsKept  int
	LogEntries     uint64
	PercentOfParts float64 // of MaxParts: Rows.Parts, or the objects and their versions if those are more
}

// Capacity counts this node's rows, as RowCounts does. It is for people: nothing may be decided by it.
func (r *Raft) Capacity(ctx context.Context) (c Capacity, err error) {
	if c.Rows, c.Estimated, err = r.RowCounts(ctx); err != nil {
		return c, err
	}
	g, ok := r.state.Acquire()
	if !ok {
		return c, errClosed
	}
	defer r.state.Release(g)
	m := g.DB.Metrics()
	c.RowsBytes = int64(m.DiskSpaceUsage())
	c.MemoryBytes = m.BlockCache.Size + int64(m.MemTable.Size) + m.FileCache.Size
	c.SnapshotsKept, c.SnapshotBytes = r.snapshots.Size()
	info, err := r.cfg.fs.Stat(r.cfg.fs.PathJoin(r.cfg.Dir, journal.LogName))
	if err == nil { // a test may keep its log elsewhere
		c.LogBytes = info.Size()
	}
	if log := r.journal.Log; log.Last() > 0 {
		c.LogEntries = log.Last() - log.First() + 1
	}
	c.AppliedIndex = r.fsm.applied.load()
	c.PercentOfParts = 100 * float64(max(c.Rows.Parts, c.Rows.Objects+c.Rows.Versions)) / MaxParts
	return c, nil
}

// EmptyCache frees the memory of rows that can be read from disk again.
func (r *Raft) EmptyCache() {
	r.state.EmptyCache()
}
