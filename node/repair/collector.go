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

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// Queue is the garbage queue of the registry.
type Queue interface {
	Now() layout.RegistryTime
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
	GarbageParts(g metadata.Garbage, after, limit int) ([]metadata.Part, error)
	StillNamed(ctx context.Context, entries []metadata.Garbage) ([]bool, error)
	FreeGarbage(ctx context.Context, freed []metadata.FreedGarbage) error
}

// Stores reaches the chunks of the whole cluster.
type Stores interface {
	// Holder says which store holds chunk i of a layout, if that is known here; zero if its
	// slot has none yet.
	Holder(l layout.Layout, i int) (layout.StoreID, bool)
	// Drop deletes chunks of one store and says of each whether it is gone for
	// good. An error means that the store cannot be asked now.
	Drop(ctx context.Context, store layout.StoreID, chunks []Chunk) (gone []bool, err error)
}

// Chunk is a chunk to be deleted, and its payload.
type Chunk struct {
	ID    layout.ChunkID
	Bytes int64
}

// CollectorConfig says how to work off the garbage queue. Grace and Interval are
// required.
type CollectorConfig struct {
	Queue  Queue
	Stores Stores
	// Leads reports whether this node should do the work. It is a hint: two
	// that do it at once do it twice.
	Leads func() bool
	// Grace is how long garbage waits, in registry time, so that readers that
	// began before can end.
	Grace time.Duration
	// Interval is the time from the start of one sweep to that of the next. A sweep that
	// takes longer is followed by the next at once.
	Interval time.Duration
	// CommitsAtOnce is how many calls of FreeGarbage may run at a time while the collector is
	// behind. Otherwise one does. 0: 1.
	CommitsAtOnce int
	// Tell is as of HealerConfig. Nil: nobody hears.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// Collector deletes the chunks of the garbage queue, and takes its entries away
// when all their chunks are gone. It is safe for concurrent use.
type Collector struct {
	cfg  CollectorConfig
	turn *semaphore.Weighted // one sweep at a time

	// gone remembers what is deleted of parts that wait for another store, so
	// that it is not deleted again with every sweep. Guarded by turn.
	gone map[layout.AttemptID]uint32

	cursor  *metadata.Garbage // the last entry that a sweep has worked on; nil: none. Guarded by turn
	checked checked           // guarded by turn
	stuck   stuck             // guarded by turn

	surveys  sync.Mutex // guards what follows
	survey   Survey
	surveyed time.Time
}

// NewCollector returns a Collector that does nothing before Run or Sweep.
func NewCollector(cfg CollectorConfig) *Collector {
	return &Collector{cfg: cfg, turn: semaphore.NewWeighted(1), gone: map[layout.AttemptID]uint32{}}
}

// Bounds of what a sweep holds in memory or does at once.
const (
	pageEntries   = 4096                     // entries of the queue read together
	pieceParts    = 2048                     // parts whose chunks are deleted before it is recorded
	commitParts   = metadata.MaxFreedEntries // recorded by one command
	callChunks    = 512                      // deleted by one call
	callsAtOnce   = 8                        // to different stores
	maxRemembered = 100_000                  // parts in Collector.gone

	// restFactor keeps background scans to a twentieth of one core: a pause is
	// at least so many times as long as the work before it.
	restFactor = 19
)

// Swept is what one sweep did.
type Swept struct {
	Parts   int   `json:"parts"`   // taken off the queue
	Chunks  int   `json:"chunks"`  // deleted, or found gone
	Bytes   int64 `json:"bytes"`   // in those
	Waiting int   `json:"waiting"` // parts that are due and keep a chunk on a store that cannot be asked
	Refused int   `json:"refused"` // entries that something still names; this must not happen
}

// Run sweeps until ctx ends.
func (c *Collector) Run(ctx context.Context) error {
	for pause := c.cfg.Interval; tick.Sleep(ctx, pause) == nil; {
		began := time.Now()
		swept, err := c.step(ctx)
		pause = c.cfg.Interval - time.Since(began)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			pause = c.cfg.Interval
			c.cfg.Logger.Log(ctx, levelOf(err), "garbage collection failed; will retry", "err", err)
		case swept != Swept{}:
			c.cfg.Logger.Info("garbage collection pass finished", "parts", swept.Parts, "chunks", swept.Chunks, "bytes", swept.Bytes, "waiting", swept.Waiting)
		}
	}
	return nil
}

// step is one sweep of Run. It begins at the cursor while entries that earlier sweeps had to leave
// wait for their next try, and at the head of the queue otherwise.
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
	away, back := c.probe(ctx)
	if back || !c.stuck.backsOff() {
		c.cursor = nil
	}
	return c.sweep(ctx, away)
}

// Sweep goes through the whole queue once and frees what is due.
func (c *Collector) Sweep(ctx context.Context) (Swept, error) {
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return Swept{}, err
	}
	defer c.turn.Release(1)
	c.cursor = nil
	return c.sweep(ctx, map[layout.StoreID]bool{})
}

// sweep frees the entries behind the cursor that are due now, without asking the stores that are
// away. The caller holds the turn.
func (c *Collector) sweep(ctx context.Context, away map[layout.StoreID]bool) (Swept, error) {
	s := sweep{Collector: c, away: away}
	refused, fromHead := c.stuck.refused, c.cursor == nil
	err := s.run(ctx)
	c.stuck.note(&s, fromHead, c.cfg.Interval)
	if c.stuck.refused > refused && c.cfg.Tell != nil {
		c.cfg.Tell(metadata.EventGarbageNamed, fmt.Sprintf("%d entries of the garbage queue are still referenced and were not deleted", c.stuck.refused))
	}
	return s.Swept, err
}

// run moves the cursor through the queue a page at a time.
func (s *sweep) run(ctx context.Context) error {
	now := s.cfg.Queue.Now() // what falls due later is for the next sweep, so that this one ends
	for {
		page, err := s.cfg.Queue.Garbage(s.cursor, pageEntries)
		if err != nil {
			return err
		}
		due := s.due(page, now)
		if len(due) == 0 {
			return nil
		}
		if err := s.free(ctx, due); err != nil {
			return err
		}
		s.cursor = new(due[len(due)-1])
		if len(due) < len(page) {
			return nil
		}
	}
}

// due returns those at the head of a page whose grace period is over.
func (c *Collector) due(page []metadata.Garbage, now layout.RegistryTime) []metadata.Garbage {
	grace := layout.RegistryTime(c.cfg.Grace.Milliseconds())
	for i, g := range page {
		if g.Since+grace > now {
			return page[:i]
		}
	}
	return page
}

// sweep is one way through the queue.
type sweep struct {
	*Collector
	Swept
	piece []claim
	away  map[layout.StoreID]bool // did not answer, and are not asked again this time
}

// claim is a part whose chunks an entry of the queue gives up; an entry for an
// upload without parts has one claim without a part.
type claim struct {
	entry metadata.Garbage
	part  *metadata.Part
}

// free works off entries that are due, a bounded number of parts at a time.
func (s *sweep) free(ctx context.Context, entries []metadata.Garbage) error {
	named, err := s.checked.stillNamed(ctx, s.cfg.Queue, entries)
	if err != nil {
		return err
	}
	for i, g := range entries {
		if named[i] {
			s.Refused++
			s.cfg.Logger.Error("not deleting data in the garbage queue that is still referenced; please report this bug", "upload", g.Upload, "since", g.Since, "sequence", g.Sequence)
			continue
		}
		if err := s.claimEntry(ctx, g); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

func (s *sweep) claimEntry(ctx context.Context, g metadata.Garbage) error {
	if g.Part != nil {
		return s.claim(ctx, claim{g, g.Part})
	}
	for after := -1; ; {
		parts, err := s.cfg.Queue.GarbageParts(g, after, pieceParts)
		if err != nil {
			return err
		}
		if len(parts) == 0 && after < 0 {
			return s.claim(ctx, claim{entry: g})
		}
		for i := range parts {
			if err := s.claim(ctx, claim{g, &parts[i]}); err != nil {
				return err
			}
			after = int(parts[i].Number)
		}
		if len(parts) < pieceParts {
			return nil
		}
	}
}

func (s *sweep) claim(ctx context.Context, c claim) error {
	if s.piece = append(s.piece, c); len(s.piece) < pieceParts {
		return nil
	}
	return s.flush(ctx)
}

// flush deletes the chunks of the piece at hand and has the registry forget the
// parts that have none left. A crash in between only means that the next sweep
// finds them gone.
func (s *sweep) flush(ctx context.Context) error {
	piece := s.piece
	s.piece = nil
	if err := s.dropAll(ctx, piece); err != nil {
		return err
	}
	piece = slices.DeleteFunc(piece, func(c claim) bool {
		waits := c.part != nil && !s.isGone(c.part.Layout)
		if waits {
			s.Waiting++
		}
		return waits
	})
	var commits errgroup.Group
	commits.SetLimit(s.commitsAtOnce(piece))
	var mu sync.Mutex // guards s
	var failed atomic.Bool
	for claims := range slices.Chunk(piece, commitParts) {
		commits.Go(func() error {
			if failed.Load() {
				return nil
			}
			if err := s.cfg.Queue.FreeGarbage(ctx, freedBy(claims)); err != nil {
				failed.Store(true)
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for _, c := range claims {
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

// behindIntervals is how many intervals an entry may be overdue before the collector counts as
// behind. One that keeps up frees every entry within two.
const behindIntervals = 3

// commitsAtOnce is how many calls of FreeGarbage may run at a time for a piece. Clients' requests
// wait while the registry applies them, so the collector takes a larger share only to catch up.
func (c *Collector) commitsAtOnce(piece []claim) int {
	allowed := layout.RegistryTime((c.cfg.Grace + behindIntervals*c.cfg.Interval).Milliseconds())
	if len(piece) > 0 && piece[0].entry.Since+allowed < c.cfg.Queue.Now() {
		return max(1, c.cfg.CommitsAtOnce)
	}
	return 1
}

// freedBy tells the registry of claims whose chunks are gone.
func freedBy(claims []claim) (freed []metadata.FreedGarbage) {
	for _, c := range claims {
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
