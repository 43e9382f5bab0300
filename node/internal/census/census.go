// Package census periodically counts the cluster's parts by layout. Status uses the count to report
// fault tolerance, and to estimate how much healing, moving and re-encoding is left. A census reads
// the registry's index and causes no I/O on the drives.
package census

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/redundancy"
	"github.com/partstore/partstore/node/internal/view"
	"github.com/partstore/partstore/node/repair"
)

// Config is what a Counter needs.
type Config struct {
	Registry *metadata.Raft
	View     *view.Tracker
	Drives   *drives.Set
	Logger   *slog.Logger

	HealInterval time.Duration
	// HealSoon is called for a part that has less redundancy than its group provides.
	HealSoon func(*layout.View, metadata.OwnedPart)
}

// Counter keeps the latest census of one node. It is safe for concurrent use.
type Counter struct {
	cfg     Config
	last    atomic.Pointer[census] // nil before the first
	watched atomic.Bool            // an operator has asked for the overview since the last census
}

// NewCounter returns a Counter without a census. Run takes them.
func NewCounter(cfg Config) *Counter { return &Counter{cfg: cfg} }

// Watched notes that an operator is following the figures, so the next census comes sooner.
func (ct *Counter) Watched() { ct.watched.Store(true) }

// TakeNow takes a census at once. It does not add to the progress that Run measures.
func (ct *Counter) TakeNow(ctx context.Context) error {
	return ct.take(ctx, &backlogCounter{cfg: ct.cfg})
}

// census is what the part records said at a time.
type census struct {
	parts   layout.Census
	tallies []layout.Tally
	exposed bool // some part is; see redundancy.Exposed
	backlog backlog
	began   time.Time
	of      censusBasis
}

// censusBasis is the same for as long as a census would be.
type censusBasis struct {
	records, topology uint64
	chunks            int // on the node's stores
}

func (ct *Counter) censusBasis() censusBasis {
	b := censusBasis{records: ct.cfg.Registry.Changes(), topology: ct.cfg.View.Current().Topology}
	for _, s := range ct.cfg.Drives.List() {
		b.chunks += s.Usage().Chunks
	}
	return b
}

// A node counts the parts every censusInterval, as long as that takes no more than one
// censusShare-th of a core, and at least as often as its healers look at them. While an
// operator looks at the overview it may take one watchedShare-th.
const (
	censusInterval = 5 * time.Second
	censusShare    = 1000
	watchedShare   = 50
)

// Run keeps the census fresh until ctx ends.
func (ct *Counter) Run(ctx context.Context) error {
	var ended time.Time // the last one
	var took time.Duration
	backlog := backlogCounter{cfg: ct.cfg}
	return tick.Every(ctx, min(censusInterval, ct.cfg.HealInterval), func() error {
		if ct.renewCensus() {
			backlog.at = time.Now()
			return nil
		}
		pause := censusShare * took
		if ct.watched.Load() {
			pause = watchedShare * took
		}
		if time.Since(ended) < min(pause, ct.cfg.HealInterval/2) {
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

// renewCensus reports whether the last census still holds, and dates it now if so.
func (ct *Counter) renewCensus() bool {
	last, now := ct.last.Load(), time.Now()
	if last == nil || last.of != ct.censusBasis() || last.backlog != (backlog{}) || last.exposed {
		return false
	}
	ct.last.Store(&census{parts: last.parts, tallies: last.tallies, began: now, of: last.of})
	return true
}

func (ct *Counter) take(ctx context.Context, backlog *backlogCounter) error {
	began, basis := time.Now(), ct.censusBasis()
	backlog.begin()
	c, weak, err := read(ctx, ct.cfg.Registry, &backlog.scan)
	if err != nil {
		return err
	}
	for _, p := range weak {
		ct.cfg.HealSoon(backlog.scan.view, p)
	}
	c.began, c.of, c.backlog = began, basis, backlog.end(c.backlog)
	ct.last.Store(&c)
	return nil
}

// censusRecords is what a census needs of the registry.
type censusRecords interface {
	plan.PartRecords
	repair.GarbageLister
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
}

// fewParts is the number of parts up to which a census also looks at each of them.
const fewParts = 4096

// read counts the parts. If they are few, it also returns those that are exposed, so that
// they are healed at once. Otherwise they wait for the next healing pass.
func read(ctx context.Context, records censusRecords, scan *backlogScan) (c census, weak []metadata.OwnedPart, err error) {
	tallies, err := records.PartTallies(ctx)
	if err != nil {
		return c, nil, err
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
		return c, nil, nil
	}
	const limit = 3 * fewParts // garbage and empty parts have rows too
	filter := repair.NewDiscardFilter(records)
	parts, err := records.AllParts(nil, limit)
	if err != nil || len(parts) == limit {
		return c, nil, err
	}
	parts, err = filter.Live(slices.DeleteFunc(parts, func(p metadata.OwnedPart) bool {
		return scan.missing(p.Layout) == 0 && !redundancy.Exposed(view, p.Layout)
	}))
	c.backlog.heal.Left = 0
	for _, p := range parts {
		if c.backlog.heal.Left += scan.missing(p.Layout); redundancy.Exposed(view, p.Layout) {
			weak = append(weak, p)
		}
	}
	return c, weak, err
}

// Tolerance evaluates the last census by the stores that are alive in a view.
func (ct *Counter) Tolerance(view *layout.View) (m admin.Margins) {
	var parts map[int]int64
	if c := ct.last.Load(); c != nil {
		parts, m.Counted = c.parts.BySpare(view), c.began
	}
	groups, most := view.GroupsBySpare(), 0
	for _, g := range view.Groups {
		most = max(most, int(g.Scheme.Parity))
	}
	for spare := -1; spare <= most; spare++ {
		m.BySpare = append(m.BySpare, admin.SpareCount{Spare: spare, Groups: groups[spare], Parts: parts[spare]})
	}
	return m
}

// Survives is the widest failure that loses no part: what the groups survive, unless the last
// census found a part with fewer copies than its group provides.
func (ct *Counter) Survives(view *layout.View) layout.Level {
	if c := ct.last.Load(); c != nil && c.exposed {
		return layout.LevelNone
	}
	return view.Survives()
}

// Tallies are those of the last census.
func (ct *Counter) Tallies() []layout.Tally {
	if c := ct.last.Load(); c != nil {
		return c.tallies
	}
	return nil
}

// Backlog returns the progress of healing on this node, and that of re-encoding in the whole cluster.
func (ct *Counter) Backlog() (heal, reencode Progress) {
	if c := ct.last.Load(); c != nil {
		return c.backlog.heal, c.backlog.scheme
	}
	return heal, reencode
}
