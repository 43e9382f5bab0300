package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// The kinds of differences. They are values of the admin API.
const (
	kindDeleted  = "deleted"  // the source no longer has the version
	kindUnlisted = "unlisted" // it has the version, but left it out of the listing
	kindSettings = "settings" // versioning or object lock was enabled there after the start
)

var verdictKinds = map[metadata.Verdict]string{
	metadata.VerdictMissing: "missing", metadata.VerdictNewer: "newer", metadata.VerdictOlder: "older",
	metadata.VerdictConflict: "conflict", metadata.VerdictUnknown: "unknown",
}

// maxUnlisted is how many unlisted versions show that the listing is not worth continuing with.
const maxUnlisted = 100

// Options says what a comparison does besides comparing.
type Options struct {
	CatchUp  bool // index the versions that are missing or newer
	Delete   bool // also remove those that the source has deleted, and take its older ones
	Undelete bool // also index those that a client may have deleted without a trace
	Limit    int  // of the differences that are named

	// AccountedBefore says that an earlier comparison has accounted for every version from before this time. If the
	// bucket lacks such a version, a client has deleted it. If it lacks a later one, that is a difference.
	AccountedBefore time.Time

	progress func() // optional; called for each page
}

// Difference is a version in which the source and the bucket differ.
type Difference struct {
	Key       string
	VersionID metadata.VersionID
	Kind      string
}

// Comparison is the result of comparing a bucket with a new listing of its source.
type Comparison struct {
	Listed      metadata.Amount
	Markers     int64
	Resolved    int64            // differences that the catch-up has removed
	Left        int64            // the others
	Kinds       map[string]int64 // Left, by kind
	Differences []Difference     // up to Options.Limit of Left, by key
}

// comparer is one comparison.
type comparer struct {
	*Migrator
	Options
	row  metadata.Migration
	from source.Bucket
	seen *seenSet

	// In a migration that is not tracked, a version that is absent here counts as deleted by a client
	// unless doubt is set.
	doubt   bool
	unknown int64 // such versions
	indexed int64 // listed versions that the first index may have had

	mu     sync.Mutex
	result Comparison
}

// Compare compares a bucket whose index is complete with its source, and records the result.
func (m *Migrator) Compare(ctx context.Context, row metadata.Migration, o Options) (Comparison, error) {
	if freed, err := m.Local.hasFreed(ctx, row.Target); err != nil || freed && o.Delete {
		return Comparison{}, cmp.Or(err, ErrSourceFreed)
	}
	c, err := m.compare(ctx, row, o)
	if err != nil || !m.recordsComparisons() {
		return c, err
	}
	return c, m.conclude(ctx, row, metadata.ConcludeCompared, c.Left)
}

// Preview compares the bucket of a finished migration with its source, and changes nothing. It names
// the first limit differences.
func (m *Migrator) Preview(ctx context.Context, row metadata.Migration, limit int) (Comparison, error) {
	return m.compare(ctx, row, Options{Limit: limit})
}

// End ends a migration that has no stubs. Below cluster version 8, the reason is not recorded.
func (m *Migrator) End(ctx context.Context, row metadata.Migration, why metadata.Conclusion) error {
	if m.Registry.Knows(metadata.Version8) {
		return m.conclude(ctx, row, why, 0)
	}
	_, err := m.Registry.FinishMigration(ctx, row)
	return err
}

func (m *Migrator) conclude(ctx context.Context, row metadata.Migration, c metadata.Conclusion, differences int64) error {
	_, err := m.Registry.ConcludeMigration(ctx, row, c, differences)
	return err
}

func (m *Migrator) compare(ctx context.Context, row metadata.Migration, o Options) (Comparison, error) {
	from, err := m.sourceOf(ctx, row.MigrationRequest)
	if err != nil {
		return Comparison{}, err
	}
	from.Urgent = true // a comparison reads no data
	// After a migration has ended once, a catch-up names all that Undelete would bring back.
	doubt := o.Undelete || row.State == metadata.MigrationFinished || o.CatchUp && row.Reopening.Reopened || !o.AccountedBefore.IsZero()
	c := &comparer{Migrator: m, Options: o, row: row, from: from, doubt: doubt}
	err = c.run(ctx)
	// If the source has as many versions as were indexed, the absent ones were indexed too.
	if err == nil && c.unknown > 0 && c.indexed != row.Total.Versions+row.Markers-row.Added {
		c.doubt, c.result = true, Comparison{Resolved: c.result.Resolved}
		err = c.run(ctx)
	}
	slices.SortStableFunc(c.result.Differences, func(a, b Difference) int { return strings.Compare(a.Key, b.Key) })
	return c.result, err
}

func (c *comparer) run(ctx context.Context) error {
	c.seen, c.result.Kinds = newSeenSet(maxSeen), map[string]int64{}
	s, err := c.from.Settings(ctx)
	if err != nil {
		return err
	}
	if s.Versioning != metadata.Unversioned && !c.from.Versioned || s.ObjectLock && !c.from.Locked {
		c.report(Difference{Kind: kindSettings})
	}
	for first := true; first || !c.seen.endRound(); first = false {
		err := c.from.Walk(ctx, c.Interval, func(keys []source.KeyVersions) error { return c.page(ctx, keys, first) })
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := c.findDeleted(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparer) classify(ctx context.Context, versions []metadata.SourceVersion) ([]metadata.Verdict, error) {
	verdicts, err := c.Registry.ClassifyVersions(ctx, c.row, versions)
	for i, verdict := range verdicts {
		if verdict == metadata.VerdictUnknown && versions[i].Modified.Before(c.AccountedBefore) {
			verdicts[i] = metadata.VerdictSettled
		}
	}
	return verdicts, err
}

// page compares a page of the listing. Later rounds only feed the seenSet.
func (c *comparer) page(ctx context.Context, keys []source.KeyVersions, first bool) error {
	var versions []metadata.SourceVersion
	for _, k := range keys {
		versions = append(versions, k.Versions...)
	}
	verdicts, err := c.classify(ctx, versions)
	if err != nil {
		return err
	}
	for i, v := range versions {
		if verdicts[i] != metadata.VerdictSettled {
			c.seen.add(v)
		}
	}
	if !first {
		return nil
	}
	c.count(versions, verdicts)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(copiesPerTarget)
	for _, k := range keys {
		own := verdicts[:len(k.Versions)]
		if verdicts = verdicts[len(own):]; slices.ContainsFunc(own, c.differs) {
			g.Go(func() error { return c.key(ctx, k, own) })
		}
	}
	if err = g.Wait(); err == nil && c.progress != nil {
		c.progress()
	}
	return err
}

func (c *comparer) count(versions []metadata.SourceVersion, verdicts []metadata.Verdict) {
	for i, v := range versions {
		if v.DeleteMarker {
			c.result.Markers++
		} else {
			c.result.Listed.Versions++
			c.result.Listed.Bytes += v.Size
		}
		if c.row.MayHaveIndexed(v) {
			c.indexed++
		}
		if verdicts[i] == metadata.VerdictUnknown && !c.doubt {
			c.unknown++
		}
	}
}

func (c *comparer) differs(v metadata.Verdict) bool {
	return verdictKinds[v] != "" && (v != metadata.VerdictUnknown || c.doubt)
}

// key resolves or reports the differences in some versions of a key.
func (c *comparer) key(ctx context.Context, k source.KeyVersions, verdicts []metadata.Verdict) error {
	var resolved map[metadata.VersionID]bool
	if slices.ContainsFunc(verdicts, c.takes) {
		var err error
		if resolved, err = c.catchUp(ctx, k, verdicts); err != nil {
			return err
		}
	}
	for i, v := range k.Versions {
		if c.differs(verdicts[i]) && !resolved[v.Version()] {
			c.report(Difference{v.Key, v.Version(), verdictKinds[verdicts[i]]})
		}
	}
	return nil
}

// findDeleted asks the source for each import that its listing lacks.
func (c *comparer) findDeleted(ctx context.Context) error {
	for at := (metadata.ImportCursor{}); !at.Done; {
		page, next, err := c.Registry.Imports(ctx, c.row, at, stubsPerPage)
		if err != nil {
			return err
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(copiesPerTarget)
		for _, v := range page {
			if c.seen.lacks(v) {
				g.Go(func() error { return c.unlisted(ctx, v) })
			}
		}
		if err := g.Wait(); err != nil {
			return err
		}
		at = next
	}
	return nil
}

var errListingIncomplete = errors.New("the listing is incomplete")

func (c *comparer) unlisted(ctx context.Context, v metadata.SourceVersion) error {
	has, err := c.from.Has(ctx, v)
	switch {
	case err != nil:
		return err
	case has:
		if c.report(Difference{v.Key, v.Version(), kindUnlisted}) >= maxUnlisted {
			return &source.Error{Err: fmt.Errorf("%w: it lacks at least %d versions that exist, such as %.200q", errListingIncomplete, maxUnlisted, v.Key)}
		}
		return nil
	}
	// Freeing can begin during a comparison, so this check must follow the request.
	if freed, err := c.Local.hasFreed(ctx, c.row.Target); freed || err != nil {
		return err
	}
	if c.Delete {
		if removed, err := c.remove(ctx, v); removed || err != nil {
			return err
		}
	}
	c.report(Difference{v.Key, v.Version(), kindDeleted})
	return nil
}

// report returns how many differences of that kind there are now.
func (c *comparer) report(d Difference) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.result.Left++; len(c.result.Differences) < c.Limit {
		c.result.Differences = append(c.result.Differences, d)
	}
	c.result.Kinds[d.Kind]++
	return c.result.Kinds[d.Kind]
}
