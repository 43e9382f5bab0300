package metadata

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/journal"
)

// MaxParts is the number of parts up to which one registry was measured to meet its targets for memory use,
// restart time and listing speed (docs/reference/benchmarks.md). A larger registry still works, but more slowly.
const MaxParts = 100_000_000

// Capacity describes the size of this node's copy of the registry.
type Capacity struct {
	Rows RowCounts
	// true if Rows.Memory or Rows.Internal is not an exact count, but was estimated from the size of those rows on
	// disk
	Estimated bool

	RowsBytes      int64 // Pebble's table files, including those that only snapshots still use
	LogBytes       int64 // the file of the Raft log, which never shrinks
	SnapshotBytes  int64 // the sum of the snapshots' sizes; a table file that several snapshots share is counted for each
	MemoryBytes    int64 // memory used by caches and by rows that are not on disk yet
	AppliedIndex   uint64
	SnapshotsKept  int
	LogEntries     uint64
	PercentOfParts float64 // Rows.Parts, or objects plus versions if that is larger, as a percentage of MaxParts
}

// Capacity counts this node's rows (the state machine's key-value pairs) and measures the registry's files. It
// reads only the local copy, which may lag.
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

// EmptyCache frees the memory used to cache rows that are on disk.
func (r *Raft) EmptyCache() {
	r.state.EmptyCache()
}
