package node

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/redundancy"
	"github.com/partstore/partstore/node/repair"
)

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

func (n *Node) censusBasis() censusBasis {
	b := censusBasis{records: n.registry.Changes(), topology: n.currentView().Topology}
	for _, s := range n.ownStores() {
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

// countParts keeps the census fresh until ctx ends.
func (n *Node) countParts(ctx context.Context) error {
	var ended time.Time // the last one
	var took time.Duration
	backlog := backlogCounter{node: n}
	return every(ctx, min(censusInterval, n.cfg.HealInterval), func() error {
		if n.renewCensus() {
			backlog.at = time.Now()
			return nil
		}
		pause := censusShare * took
		if n.lookedAt.Load() {
			pause = watchedShare * took
		}
		if time.Since(ended) < min(pause, n.cfg.HealInterval/2) {
			return nil
		}
		n.lookedAt.Store(false)
		began := time.Now()
		if err := n.takeCensus(ctx, &backlog); err != nil {
			n.log.Debug("cannot count parts", "err", err)
		}
		ended, took = time.Now(), time.Since(began)
		return nil
	})
}

// renewCensus reports whether the last census still holds, and dates it now if so.
func (n *Node) renewCensus() bool {
	last, now := n.census.Load(), time.Now()
	if last == nil || last.of != n.censusBasis() || last.backlog != (backlog{}) || last.exposed {
		return false
	}
	n.census.Store(&census{parts: last.parts, tallies: last.tallies, began: now, of: last.of})
	return true
}

func (n *Node) takeCensus(ctx context.Context, backlog *backlogCounter) error {
	began, basis := time.Now(), n.censusBasis()
	backlog.begin()
	c, weak, err := readCensus(ctx, n.registry, &backlog.scan)
	if err != nil {
		return err
	}
	for _, p := range weak {
		n.healSoon(backlog.scan.view, p)
	}
	c.began, c.of, c.backlog = began, basis, backlog.end(c.backlog)
	n.census.Store(&c)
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

// readCensus counts the parts. If they are few, it also returns those that are exposed, so that
// they are healed at once. Otherwise they wait for the next healing pass.
func readCensus(ctx context.Context, records censusRecords, scan *backlogScan) (c census, weak []metadata.OwnedPart, err error) {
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

// margins judges the last census by the stores that are alive in a view.
func (n *Node) margins(view *layout.View) (m admin.Margins) {
	var parts map[int]int64
	if c := n.census.Load(); c != nil {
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

// marginGauges implements prometheus.Collector. They are all of one view, so one explains the others.
type marginGauges struct {
	node                     *Node
	groups, parts, unreached *prometheus.Desc
}

func newMarginGauges(n *Node) marginGauges {
	return marginGauges{
		n,
		prometheus.NewDesc("partstore_groups", "Placement groups in the cluster, by how many more drives they can lose; -1 means unreadable.", []string{"spare"}, nil),
		prometheus.NewDesc("partstore_parts", "Parts in the cluster, by how many more chunks they can lose; -1 means unreadable. An offline drive counts at once; undetected damage on a drive does not.", []string{"spare"}, nil),
		prometheus.NewDesc("partstore_stores_unreached", "Drives with slots that are offline, or that this node avoids after a failure. partstore_groups and partstore_parts count them as lost.", nil, nil),
	}
}

func (g marginGauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.groups
	ch <- g.parts
	ch <- g.unreached
}

func (g marginGauges) Collect(ch chan<- prometheus.Metric) {
	view := g.node.currentView()
	ch <- prometheus.MustNewConstMetric(g.unreached, prometheus.GaugeValue, float64(view.Unreached()))
	for _, c := range g.node.margins(view).BySpare {
		ch <- prometheus.MustNewConstMetric(g.groups, prometheus.GaugeValue, float64(c.Groups), strconv.Itoa(c.Spare))
		ch <- prometheus.MustNewConstMetric(g.parts, prometheus.GaugeValue, float64(c.Parts), strconv.Itoa(c.Spare))
	}
}

// survives is the widest failure that loses no part: what the groups survive, unless the last
// census found a part with fewer copies than its group provides.
func (n *Node) survives(view *layout.View) layout.Level {
	if c := n.census.Load(); c != nil && c.exposed {
		return layout.LevelNone
	}
	return view.Survives()
}
