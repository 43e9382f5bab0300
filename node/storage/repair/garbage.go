package repair

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

// This file implements the Collector, which deletes the chunks of the entries in the registry's garbage queue. One
// pass through the queue is called a sweep. An entry is due once its grace period is over. That period is measured
// in registry time, a monotonic clock that the registry keeps.

// Queue is the registry's garbage queue. An entry stands for one discarded part, or for the parts of a discarded
// upload. StillNamed reports, for each entry, whether a record outside the queue still references the entry's
// chunks.
type Queue interface {
	Now() layout.RegistryTime
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
	GarbageParts(g metadata.Garbage, after, limit int) ([]metadata.Part, error)
	StillNamed(ctx context.Context, entries []metadata.Garbage) ([]bool, error)
	FreeGarbage(ctx context.Context, freed []metadata.FreedGarbage) error
	IndexStatus() (metadata.IndexStatus, error)
	GarbageCount() (int64, error)
}

// Drives gives access to the chunks on all drives of the cluster.
type Drives interface {
	// Holder returns the drive that holds chunk i of a layout, or false if this node does not know which drive
	// that is. The ID is zero if the chunk's slot has no drive yet.
	Holder(l layout.Layout, i int) (layout.DriveID, bool)
	// Drop deletes chunks on one drive, and reports for each whether it is permanently gone. An error means that
	// the drive is unreachable.
	Drop(ctx context.Context, drive layout.DriveID, chunks []Chunk) (gone []bool, err error)
}

// Chunk is a chunk to delete, with its payload size.
type Chunk struct {
	ID    layout.ChunkID
	Bytes int64
}

// CollectorConfig configures a Collector. Grace and Interval are required.
type CollectorConfig struct {
	Queue  Queue
	Drives Drives
	// Leads reports whether this node should collect garbage. It is only a hint: if two nodes collect at once,
	// they duplicate the work but do no harm.
	Leads func() bool
	// Grace is how long garbage stays in the queue before it is deleted. It lets reads that are in progress
	// finish.
	Grace time.Duration
	// Interval is the time between the starts of two sweeps through the queue. If a sweep takes longer, the next
	// starts immediately.
	Interval time.Duration
	// LiveGrace and LiveInterval, if set, replace Grace and Interval.
	LiveGrace, LiveInterval tunable.Duration
	// CommitsAtOnce is how many calls of Queue.FreeGarbage may run concurrently while the collector is behind
	// schedule (see behindIntervals). At other times, or if CommitsAtOnce is 0, the limit is 1.
	CommitsAtOnce int
	// Readers, if not nil, asks all nodes whose data they are reading.
	Readers func(context.Context) inuse.Report
	// Tell, if not nil, records an event for operators. It must not block.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// Collector is the garbage collector. It deletes the chunks of the entries in the garbage queue, and removes an
// entry from the queue once all its chunks are gone. It is safe for concurrent use.
type Collector struct {
	cfg  CollectorConfig
	turn *semaphore.Weighted // held during a sweep, so that only one runs at a time

	// gone maps the attempt ID of a part that is still in the queue to a bit mask of its deleted chunks. A part
	// stays in the queue while one of its drives is unreachable. The mask keeps later sweeps from repeating the
	// deletes on the part's other drives. Guarded by `turn`.
	gone map[layout.AttemptID]uint32

	cursor  *metadata.Garbage // the last entry that a sweep has processed, or nil; guarded by `turn`
	checked checked           // cached results of Queue.StillNamed; guarded by `turn`
	stuck   stuck             // counts of the entries that could not be freed, and when to retry; guarded by `turn`

	skipBefore atomic.Int64 // entries that were queued before this registry time are due; see SkipGrace
	freed      freedSpace

	surveys  sync.Mutex // guards the fields below
	survey   Survey
	surveyed time.Time
}

// NewCollector returns a Collector. It does nothing until Run or Sweep is called.
func NewCollector(cfg CollectorConfig) *Collector {
	return &Collector{cfg: cfg, turn: semaphore.NewWeighted(1), gone: map[layout.AttemptID]uint32{}}
}

// Limits on what a sweep holds in memory or does concurrently.
const (
	pageEntries   = 4096                     // queue entries per read
	batchParts    = 2048                     // parts per batch; a sweep deletes the chunks of a whole batch and then updates the registry
	commitParts   = metadata.MaxFreedEntries // parts per registry command
	callChunks    = 512                      // chunks per call of Stores.Drop
	callsAtOnce   = 8                        // concurrent calls of Stores.Drop, each to a different drive
	maxRemembered = 100_000                  // parts in Collector.gone

	// restFactor limits background scans to 5% of one core: after each piece of work, a scan sleeps this many
	// times as long as the work took.
	restFactor = 19
)

// Swept is the result of one sweep.
type Swept struct {
	Parts   int   `json:"parts"`   // parts removed from the queue
	Chunks  int   `json:"chunks"`  // chunks that were deleted or already gone
	Bytes   int64 `json:"bytes"`   // payload bytes of those chunks
	Waiting int   `json:"waiting"` // parts that are due, but have a chunk on an unreachable drive
	Refused int   `json:"refused"` // entries that a record still references, which indicates a bug
	InUse   int   `json:"in_use"`  // entries that are due, but are still being read
}

// Run sweeps the queue periodically until ctx is done.
func (c *Collector) Run(ctx context.Context) error {
	var took time.Duration // by the last sweep, unless it failed
	pause := func(interval time.Duration) time.Duration { return interval - took }
	for c.cfg.interval().Sleep(ctx, pause) == nil {
		began := time.Now()
		swept, err := c.step(ctx)
		took = time.Since(began)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			took = 0
			c.cfg.Logger.Log(ctx, levelOf(err), "garbage collection failed; will retry", "err", err)
		case swept != Swept{}:
			c.cfg.Logger.Info("garbage collection pass finished", "parts", swept.Parts, "chunks", swept.Chunks, "bytes", swept.Bytes, "waiting", swept.Waiting)
		}
	}
	return nil
}

// step performs one sweep for Run, if this node should collect garbage. Earlier sweeps may have left entries in
// the queue that they could not free. Normally the sweep starts after c.cursor, and so skips those entries. If
// their back-off has ended, or an unreachable drive responds again, the sweep starts at the head of the queue, and
// so retries them.
func (c *Collector) step(ctx context.Context) (Swept, error) {
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return Swept{}, err
	}
	defer c.turn.Release(1)
	if !c.cfg.Leads() {
		c.cursor, c.checked, c.stuck = nil, checked{}, stuck{}
		clear(c.gone)
		return Swept{}, nil
	}
	unreachable, back := c.probe(ctx)
	if back || !c.stuck.backsOff(c.cfg.interval().Get()) {
		c.cursor = nil
	}
	return c.sweep(ctx, unreachable)
}

// Sweep goes through the whole queue once, and frees the entries whose grace period is over.
func (c *Collector) Sweep(ctx context.Context) (Swept, error) {
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return Swept{}, err
	}
	defer c.turn.Release(1)
	c.cursor = nil
	return c.sweep(ctx, map[layout.DriveID]bool{})
}

// SkipGrace ends the grace period of the entries that are in the queue now. All other conditions for freeing them
// still apply. Only this Collector knows of it, so after a change of leader the remaining entries wait as usual.
func (c *Collector) SkipGrace() { c.skipBefore.Store(int64(c.cfg.Queue.Now()) + 1) }

// sweep frees the entries after the cursor whose grace period is over. It does not contact the drives in the set
// `unreachable`. The caller must hold c.turn.
func (c *Collector) sweep(ctx context.Context, unreachable map[layout.DriveID]bool) (Swept, error) {
	s := sweep{Collector: c, unreachable: unreachable}
	refused, fromHead := c.stuck.refused, c.cursor == nil
	err := s.run(ctx)
	c.stuck.note(&s, fromHead, c.cfg.interval().Get())
	if c.stuck.refused > refused && c.cfg.Tell != nil {
		c.cfg.Tell(metadata.EventGarbageNamed, fmt.Sprintf("%d entries of the garbage queue are still referenced and were not deleted", c.stuck.refused))
	}
	return s.Swept, err
}

// run frees the due entries after the cursor, one page at a time, and advances the cursor past each page.
func (s *sweep) run(ctx context.Context) error {
	now := s.cfg.Queue.Now() // read only once, so that the sweep ends even if entries keep becoming due
	for {
		page, err := s.cfg.Queue.Garbage(s.cursor, pageEntries)
		if err != nil {
			return err
		}
		due, err := s.confirmedDue(ctx, page, now)
		if err != nil || len(due) == 0 {
			return err
		}
		readers := s.askReaders(ctx)
		keep := func(g metadata.Garbage) bool {
			needed := s.keptPastGrace(g, readers, now)
			if needed {
				s.InUse++
			}
			return needed
		}
		if err := s.free(ctx, due, keep); err != nil {
			return err
		}
		s.cursor = new(due[len(due)-1])
		if len(due) < len(page) {
			return nil
		}
	}
}

// confirmedDue is like due, but does not rely on a grace period that may be stale.
func (c *Collector) confirmedDue(ctx context.Context, page []metadata.Garbage, now layout.RegistryTime) ([]metadata.Garbage, error) {
	if len(c.due(page, now)) == 0 {
		return nil, nil
	}
	if _, err := c.cfg.grace().Confirmed(ctx); err != nil {
		return nil, err
	}
	return c.due(page, now), nil
}

// due returns the entries at the start of a page whose grace period is over.
func (c *Collector) due(page []metadata.Garbage, now layout.RegistryTime) []metadata.Garbage {
	grace := layout.RegistryTime(c.cfg.grace().Get().Milliseconds())
	for i, g := range page {
		if int64(g.Since) < c.skipBefore.Load() {
			continue
		}
		if g.Since+grace > now {
			return page[:i]
		}
	}
	return page
}

// sweep is the state of one pass through the queue.
type sweep struct {
	*Collector
	Swept
	batch       []garbagePart
	unreachable map[layout.DriveID]bool // drives that did not respond; this sweep does not contact them again

	short    layout.DriveID // the drive that MakeRoom works for, or zero
	gathered int64          // the space on it of the parts that have entered a batch
}

// garbagePart is a part to delete, together with its queue entry. An entry for an upload without parts is
// represented by one garbagePart whose part is nil.
type garbagePart struct {
	entry metadata.Garbage
	part  *metadata.Part
}

// free deletes the chunks of the given entries in batches, and removes the entries from the queue. It first has
// the registry confirm that no record references them (safety rule 3: a referenced chunk is never deleted). It leaves
// the entries for which `keep` returns true.
func (s *sweep) free(ctx context.Context, entries []metadata.Garbage, keep func(metadata.Garbage) bool) error {
	named, err := s.stillNamed(ctx, entries)
	if err != nil {
		return err
	}
	for i, g := range entries {
		if keep(g) {
			continue
		}
		if named[i] {
			s.Refused++
			s.cfg.Logger.Error("not deleting data in the garbage queue that is still referenced; please report this bug", "upload", g.Upload, "since", g.Since, "sequence", g.Sequence)
			continue
		}
		if err := s.addEntry(ctx, g); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

func (s *sweep) addEntry(ctx context.Context, g metadata.Garbage) error {
	if g.Part != nil {
		return s.addPart(ctx, garbagePart{g, g.Part})
	}
	for after := -1; ; {
		parts, err := s.cfg.Queue.GarbageParts(g, after, batchParts)
		if err != nil {
			return err
		}
		if len(parts) == 0 && after < 0 {
			return s.addPart(ctx, garbagePart{entry: g})
		}
		for i := range parts {
			if err := s.addPart(ctx, garbagePart{g, &parts[i]}); err != nil {
				return err
			}
			after = int(parts[i].Number)
		}
		if len(parts) < batchParts {
			return nil
		}
	}
}

func (s *sweep) addPart(ctx context.Context, c garbagePart) error {
	s.gathered += s.spaceOn(s.short, c.part)
	if s.batch = append(s.batch, c); len(s.batch) < batchParts {
		return nil
	}
	return s.flush(ctx)
}

// flush deletes the chunks of the current batch, and then removes the parts that have no chunks left from the
// queue. A crash between the two steps is harmless: the next sweep finds that the chunks are already gone.
func (s *sweep) flush(ctx context.Context) error {
	batch := s.batch
	s.batch = nil
	if err := s.dropAll(ctx, batch); err != nil {
		return err
	}
	batch = slices.DeleteFunc(batch, func(c garbagePart) bool {
		waits := c.part != nil && !s.isGone(c.part.Layout)
		if waits {
			s.Waiting++
		}
		return waits
	})
	var commits errgroup.Group
	commits.SetLimit(s.commitsAtOnce(batch))
	var mu sync.Mutex // guards s
	var failed atomic.Bool
	for parts := range slices.Chunk(batch, commitParts) {
		commits.Go(func() error {
			if failed.Load() {
				return nil
			}
			if err := s.cfg.Queue.FreeGarbage(ctx, freedBy(parts)); err != nil {
				failed.Store(true)
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for _, c := range parts {
				if c.part != nil {
					s.Parts++
					delete(s.gone, c.part.Layout.Attempt)
				}
			}
			return nil
		})
	}
	return commits.Wait()
}

// behindIntervals defines when the collector is behind schedule: when an entry is still in the queue this many
// sweep intervals after its grace period ended. A collector that keeps up frees every entry within two intervals
// after the end of its grace period.
const behindIntervals = 3

// commitsAtOnce returns how many calls of FreeGarbage may run concurrently for a batch. Client requests wait while
// the registry applies these commands, so the collector runs several only when it needs to catch up.
func (c *Collector) commitsAtOnce(batch []garbagePart) int {
	allowed := layout.RegistryTime((c.cfg.grace().Get() + behindIntervals*c.cfg.interval().Get()).Milliseconds())
	if len(batch) > 0 && batch[0].entry.Since+allowed < c.cfg.Queue.Now() {
		return max(1, c.cfg.CommitsAtOnce)
	}
	return 1
}

// freedBy converts parts whose chunks are gone into the argument of Queue.FreeGarbage.
func freedBy(parts []garbagePart) (freed []metadata.FreedGarbage) {
	for _, c := range parts {
		if n := len(freed); n == 0 || freed[n-1].Since != c.entry.Since || freed[n-1].Sequence != c.entry.Sequence {
			freed = append(freed, metadata.FreedGarbage{Since: c.entry.Since, Sequence: c.entry.Sequence, Upload: c.entry.Upload})
		}
		if c.part != nil && c.entry.Part == nil {
			f := &freed[len(freed)-1]
			f.Parts = append(f.Parts, metadata.FreedPart{Number: c.part.Number, Attempt: c.part.Layout.Attempt})
		}
	}
	return freed
}

func (c *Collector) isGone(l layout.Layout) bool {
	return c.gone[l.Attempt] == 1<<len(l.Slots)-1
}
