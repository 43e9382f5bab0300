// Package census periodically counts the cluster's parts by layout, that is, by where their chunks are stored. One
// such count is called a census. The count for one layout is a tally.
//
// Package status uses the census to report fault tolerance, and to estimate the backlog: how much healing, moving
// and re-encoding is left. A census reads only the registry, and causes no I/O on the drives that store chunks.
package census

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/redundancy"
)

// Config is what a Counter needs.
type Config struct {
	Registry *metadata.Raft
	View     *view.Tracker
	Drives   *drives.Set
	Logger   *slog.Logger

	HealInterval tunable.Duration
}

// Counter keeps the latest census of one node. It is safe for concurrent use.
type Counter struct {
	cfg     Config
	last    atomic.Pointer[census] // nil before the first census
	watched atomic.Bool            // true if Watched has been called since the last census

	recounting sync.Mutex              // held by Pending
	recounted  atomic.Pointer[recount] // nil before the first call of Pending

	awaiting atomic.Pointer[awaitingCount] // nil unless the cluster was restored onto other machines
}

// NewCounter returns a Counter that has no census until Run or TakeNow takes the first.
func NewCounter(cfg Config) *Counter { return &Counter{cfg: cfg} }

// Watched records that an operator is viewing the status overview, so that Run takes the next census sooner.
func (ct *Counter) Watched() { ct.watched.Store(true) }

// TakeNow takes a census immediately. The resulting backlog says how much work is left, but not how much has been
// done or how fast. Only Run measures that, by comparing consecutive censuses.
func (ct *Counter) TakeNow(ctx context.Context) error {
	return ct.take(ctx, &backlogCounter{cfg: ct.cfg})
}

// census is the result of counting the part records once.
type census struct {
	parts   layout.Census
	tallies []layout.Tally
	exposed bool // true if any part is exposed; see redundancy.Exposed
	backlog backlog
	began   time.Time
	basis   censusBasis
}

// censusBasis summarizes the inputs of a census. If the basis has not changed, a new census would give the same
// result.
type censusBasis struct {
	records, topology uint64
	chunks            int // number of chunks on this node's drives
}

func (ct *Counter) censusBasis() censusBasis {
	b := censusBasis{records: ct.cfg.Registry.Changes(), topology: ct.cfg.View.Current().Topology}
	for _, s := range ct.cfg.Drives.List() {
		b.chunks += s.Usage().Chunks
	}
	return b
}

// These constants set how often Run takes a census. It does so every censusInterval, or less often if that would
// use more than 1/censusShare of a CPU core. While an operator is viewing the status overview, or data is
// moving, the limit is 1/watchedShare of a core instead.
// Neither CPU limit extends the pause between two censuses beyond half of
// Config.HealInterval, the time between healing passes.
const (
	censusInterval = 5 * time.Second
	censusShare    = 1000
	watchedShare   = 50
)

// Run takes a census periodically until ctx ends.
func (ct *Counter) Run(ctx context.Context) error {
	var ended time.Time // when the last census ended
	var took time.Duration
	backlog := backlogCounter{cfg: ct.cfg}
	return tunable.Every(ctx, tunable.Fraction(ct.cfg.HealInterval, 1, censusInterval), func() error {
		if ct.renewCensus() {
			backlog.at = time.Now()
			return nil
		}
		pause := censusShare * took
		if ct.watched.Load() || ct.dataMoves() {
			pause = watchedShare * took
		}
		if time.Since(ended) < min(pause, ct.cfg.HealInterval.Get()/2) {
			return nil
		}
		ct.watched.Store(false)
		began := time.Now()
		if err := ct.take(ctx, &backlog); err != nil {
			ct.cfg.Logger.Debug("cannot count parts", "err", err)
		}
		ended, took = time.Now(), time.Since(began)
		return nil
	})
}

// dataMoves reports whether the last census saw progress, or slots have been reassigned since.
func (ct *Counter) dataMoves() bool {
	last := ct.last.Load()
	if last == nil {
		return false
	}
	b := last.backlog
	return b.heal.working || b.narrow.working || b.scheme.working || last.basis.topology != ct.cfg.View.Current().Topology
}

// renewCensus reports whether the last census is still valid, so that no new census is needed. A census is still
// valid if its inputs (censusBasis) have not changed, and it found neither a backlog nor an exposed part. In that
// case, renewCensus also updates the timestamp of that census to the current time.
func (ct *Counter) renewCensus() bool {
	last, now := ct.last.Load(), time.Now()
	if last == nil || last.basis != ct.censusBasis() || !last.backlog.idle() || last.exposed {
		return false
	}
	ct.last.Store(&census{parts: last.parts, tallies: last.tallies, backlog: last.backlog, began: now, basis: last.basis})
	return true
}

func (ct *Counter) take(ctx context.Context, backlog *backlogCounter) error {
	began, basis := time.Now(), ct.censusBasis()
	backlog.begin()
	c, err := read(ctx, ct.cfg.Registry, &backlog.scan)
	if err != nil {
		return err
	}
	c.began, c.basis, c.backlog = began, basis, backlog.end(c.backlog)
	ct.last.Store(&c)
	ct.cfg.View.Steer(c.tallies)
	return ct.countAwaiting(ctx)
}

// censusRecords is the subset of the registry's methods that a census uses.
type censusRecords interface {
	plan.PartRecords
	object.GarbageLister
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
}

// fewParts is the largest number of parts in the cluster at which a census still examines each part individually,
// in addition to reading the tallies.
const fewParts = 4096

// read counts the parts and estimates the backlog. If there are at most fewParts parts, it also computes the
// healing backlog exactly.
func read(ctx context.Context, records censusRecords, scan *backlogScan) (c census, err error) {
	tallies, err := records.PartTallies(ctx)
	if err != nil {
		return c, err
	}
	view, total := scan.view, int64(0)
	c.parts, c.tallies = layout.Census{}, tallies
	for _, t := range tallies {
		c.parts.Add(t)
		total += t.Parts
	}
	plan.EachTally(tallies, view.Groups, func(_ layout.Group, t layout.Tally) { c.exposed = c.exposed || redundancy.Exposed(view, t.Layout) })
	c.backlog = scan.estimate(tallies)
	if total > fewParts {
		return c, nil
	}
	// The limit is higher than fewParts because AllParts also returns deleted and empty parts, which the tallies
	// do not count.
	const limit = 3 * fewParts
	filter := object.NewDiscardFilter(records)
	parts, err := records.AllParts(nil, limit)
	if err != nil || len(parts) == limit {
		return c, err
	}
	parts, err = filter.Live(slices.DeleteFunc(parts, func(p metadata.OwnedPart) bool {
		return len(scan.missing(p.Layout)) == 0
	}))
	c.backlog.heal.Left = 0
	clear(c.backlog.drives)
	for _, p := range parts {
		for _, drive := range scan.missing(p.Layout) {
			c.backlog.lacks(drive, p.Layout.Scheme.ChunkSize(p.Layout.Size))
		}
	}
	return c, err
}

// Tolerance returns a histogram of fault tolerance. For each number n, it counts the placement groups and the
// parts that can lose n more drives, given the drives that are up in `view`. Groups and parts that already have
// too few chunks available are counted under n = -1. The numbers of parts come from the last census, or
// from Pending if that counted later.
func (ct *Counter) Tolerance(view *layout.View) (m admin.Margins) {
	var newest layout.Census
	if c := ct.last.Load(); c != nil {
		newest, m.Counted = c.parts, c.began
	}
	if r := ct.recounted.Load(); r != nil && r.began.After(m.Counted) {
		newest, m.Counted = r.parts, r.began
	}
	parts := newest.BySpare(view)
	groups, most := view.GroupsBySpare(), 0
	for _, g := range view.Groups {
		most = max(most, int(g.Scheme.Parity))
	}
	for spare := -1; spare <= most; spare++ {
		m.BySpare = append(m.BySpare, admin.SpareCount{Spare: spare, Groups: groups[spare], Parts: parts[spare]})
	}
	return m
}

// Survives returns the largest failure domain, such as a drive, node or zone, that can fail without the loss of
// any part. The result normally follows from the placement groups in view. It is layout.LevelNone if the last
// census found an exposed part.
func (ct *Counter) Survives(view *layout.View) layout.Level {
	if c := ct.last.Load(); c != nil && c.exposed {
		return layout.LevelNone
	}
	return view.Survives()
}

// Tallies returns the number and size of the parts with each layout according to the last census, or to Pending if
// that counted later. It returns nil before the first count.
func (ct *Counter) Tallies() []layout.Tally {
	c, r := ct.last.Load(), ct.recounted.Load()
	switch {
	case r != nil && (c == nil || r.began.After(c.began)):
		return r.tallies
	case c != nil:
		return c.tallies
	}
	return nil
}
