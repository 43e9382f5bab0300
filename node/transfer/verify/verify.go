// Package verify compares a bucket with a bucket of another S3 store. It relies only on what both
// sides list and serve, not on the progress of a migration or a feed, and it sends only GET and HEAD requests.
//
// The first pass reads the bucket page by page, next to a flat listing of the target. What that
// listing does not have in the expected place is looked up by its key, so neither the target's order
// nor an early end causes a false difference. The second pass walks the target folder by folder, and
// looks each entry up here. Neither pass holds more than a few pages.
//
// A listing has no metadata, tags or locks, so the first pass asks for those of each object. The
// listing of an exact replica has digests of them instead.
//
// A failure that is not about one object ends the comparison with an error.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	pageSize = 1000
	// parallel limits the lookups and reads that run at a time.
	parallel = 8
	// parallelAttributes is the same for requests without data.
	parallelAttributes = 32
)

// Registry is the part of the registry that a comparison reads. Unlike the object service, it never
// asks the source of a migration.
type Registry interface {
	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	VersionParts(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, []metadata.Part, error)
}

// Config describes one comparison.
type Config struct {
	Registry Registry
	Objects  *object.Service
	Bucket   metadata.Bucket
	Target   *remote.Client
	Reader   source.Bucket // reads tags and locks from the same bucket as Target
	// Origin says that the bucket was filled from the target, with the target's version IDs.
	Origin bool
	// Destination says that the target is only a copy of the bucket, so it may be locked more strictly.
	Destination bool
	// CopyEncryption is set if the bucket replicates to the target; see replicate.CopyEncryption.
	CopyEncryption func(*metadata.Object) (m sse.Mode, skipped bool)
	Request        admin.VerifyRequest
	Observer       admin.VerifyObserver // Progress may be called from any goroutine
}

// Result is what a complete comparison has found.
type Result struct {
	Versions bool   // versions were compared, not only current objects
	Reason   string // why

	Equal, Differences, NotCompared int64
	BytesRead                       int64
}

// comparison is one run.
type comparison struct {
	Config
	Result
	replica bool // the target is an exact replica
	locking bool // the target has object lock, or may have
	listing listing
	shared  int64 // entries that the first pass found on both sides
	intact  *pair // the smallest object with data that was read on both sides

	mu       sync.Mutex
	progress admin.VerifyProgress
}

// Run compares the two buckets. Errors of the target wrap admin.ErrTargetFailed.
func Run(ctx context.Context, cfg Config) (Result, error) {
	ctx = kms.WithUser(ctx, metadata.RootUser)
	c := &comparison{Config: cfg}
	for _, step := range []func(context.Context) error{c.plan, c.compareBucket, c.compareTarget, c.findHidden} {
		if err := step(ctx); err != nil {
			return Result{}, cmp.Or(ctx.Err(), err)
		}
	}
	c.BytesRead = c.progress.BytesRead
	return c.Result, nil
}

// compareBucket is the first pass.
func (c *comparison) compareBucket(ctx context.Context) error {
	theirs := newMerger(c.listing.flat(ctx, c.Request.Prefix))
	defer theirs.stop()
	for page, err := range c.pages(ctx) {
		if err != nil {
			return err
		}
		if err := theirs.match(page); err != nil {
			return err
		}
		if err := each(ctx, parallel, unmatchedByKey(page), c.lookUp); err != nil {
			return err
		}
		if err := each(ctx, parallel, page, c.comparePair); err != nil {
			return err
		}
		if err := c.ruleOutOutage(ctx, page); err != nil {
			return err
		}
		if err := c.compareAttributesOf(ctx, page); err != nil {
			return err
		}
		for _, p := range page {
			if p.theirs != nil {
				c.shared++
			}
			if err := c.count(p.name, p.verdict); err != nil {
				return err
			}
		}
	}
	return nil
}

// pages yields the entries of the bucket in key order.
func (c *comparison) pages(ctx context.Context) iter.Seq2[[]*pair, error] {
	return func(yield func([]*pair, error) bool) {
		q := metadata.VersionQuery{Prefix: c.Request.Prefix, Limit: pageSize}
		for {
			listed, err := c.listHere(ctx, q)
			page := make([]*pair, len(listed.Versions))
			for i, v := range listed.Versions {
				page[i] = &pair{name: c.nameOf(v.Key, v.Version()), ours: v}
			}
			if !yield(page, err) || err != nil || listed.NextKey == "" {
				return
			}
			q.Marker, q.VersionMarker = listed.NextKey, listed.NextVersion
		}
	}
}

func (c *comparison) listHere(ctx context.Context, q metadata.VersionQuery) (metadata.VersionPage, error) {
	if c.Versions {
		return c.Registry.ObjectVersions(ctx, c.Bucket.Name, q)
	}
	current, err := c.Registry.Objects(ctx, c.Bucket.Name, q.ListQuery)
	page := metadata.VersionPage{NextKey: current.Next}
	for _, o := range current.Objects {
		page.Versions = append(page.Versions, metadata.ListedVersion{Object: o, Latest: true})
	}
	return page, err
}

// compareTarget is the second pass.
func (c *comparison) compareTarget(ctx context.Context) error {
	var shared int64
	err := c.listing.walk(ctx, c.Request.Prefix, func(entries []entry) error {
		pairs := make([]*pair, len(entries))
		for i := range entries {
			pairs[i] = &pair{name: entries[i].name, theirs: &entries[i]}
		}
		if err := each(ctx, parallel, pairs, c.findHere); err != nil {
			return err
		}
		for _, p := range pairs {
			if p.verdict == equal { // the first pass has counted it
				shared++
			} else if err := c.count(p.name, p.verdict); err != nil {
				return err
			}
		}
		c.advance(func(p *admin.VerifyProgress) { p.AtTarget += int64(len(pairs)) })
		return nil
	})
	// A walk that misses entries which are known to exist may also have missed some that the bucket lacks.
	if err == nil && shared < c.shared && c.Differences == 0 {
		return failed(fmt.Errorf("its folders list only %d of the %d entries that it had a moment ago; "+
			"objects were deleted during the comparison, or the store leaves some out of its listings", shared, c.shared))
	}
	return err
}

func (c *comparison) findHere(ctx context.Context, p *pair) error {
	o, err := c.Registry.ObjectVersion(ctx, c.Bucket.Name, p.key, p.version)
	if err = c.Objects.Doubt(err); object.IsAbsent(err) || errors.Is(err, metadata.ErrInvalidVersionID) || err == nil && o.DeleteMarker && !c.Versions {
		p.verdict, err = missing(admin.FoundMissingHere, p.theirs.marker), nil
	}
	return err
}

func (c *comparison) count(n name, v verdict) error {
	switch v.kind {
	case equal.kind:
		c.Equal++
		return nil
	case admin.FoundNotCompared:
		c.NotCompared++
	default:
		c.Differences++
	}
	return c.Observer.Found(admin.VerifyFinding{Kind: v.kind, Key: n.key, VersionID: string(n.version), Detail: v.detail})
}

func (c *comparison) advance(change func(*admin.VerifyProgress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.progress)
	c.Observer.Progress(c.progress)
}

// each calls f for up to limit items at a time, and returns the first error.
func each[T any](ctx context.Context, limit int, items []T, f func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	for _, item := range items {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return f(ctx, item)
		})
	}
	return group.Wait()
}
