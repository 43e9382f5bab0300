package replicate

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/feed"
)

// sampleSize is how many of the source's versions are searched for one that has been delivered.
const sampleSize = 100

// witness is the last change that replication made in an ordinary bucket. A bucket that returns to
// an earlier state loses that one first.
type witness struct {
	key     string
	change  uint64
	deleted bool
}

// lostCopies reports whether an ordinary bucket shows that it has lost changes.
func (l link) lostCopies(ctx context.Context, w witness) (bool, error) {
	if w.key == "" {
		return l.lostSample(ctx)
	}
	have, err := l.head(ctx, w.key, false)
	switch {
	case errors.Is(classify(err), feed.ErrRejected): // which says nothing about the other keys
		return false, nil
	case err != nil:
		return false, err
	case have != nil:
		return l.wrote(have) && have.stamp.change < w.change, nil
	case w.deleted:
		return l.lostSample(ctx)
	}
	want, err := l.wanted(ctx, w.key)
	if err != nil || want.object != nil {
		return err == nil, err
	}
	return l.lostSample(ctx) // its delete may be under way
}

// lostSample reports whether the destination lacks the first object that counts as delivered.
func (l link) lostSample(ctx context.Context) (bool, error) {
	if l.consumer.Scan.Running {
		return false, nil
	}
	page, from, err := l.list(ctx, metadata.VersionQuery{ListQuery: metadata.ListQuery{Prefix: l.plan.prefix(), Limit: sampleSize}})
	for versions := page.Versions; len(versions) > 0 && err == nil; {
		var own []metadata.ListedVersion
		own, versions = cutKey(versions, versions[0].Key)
		g, _ := l.plan.goal(from, own[0].Key, own)
		if g.object == nil || g.object != &own[0].Object {
			continue
		}
		if status, err := l.plan.statusAt(l.Consumers, l.consumer, g.object); err != nil {
			return false, err
		} else if status == Completed {
			return l.lacks(ctx, g.object)
		}
	}
	return false, err
}

// lacks reports whether the destination has nothing under the key of an object that is still current.
func (l link) lacks(ctx context.Context, o *metadata.Object) (bool, error) {
	have, err := l.head(ctx, o.Key, false)
	if errors.Is(classify(err), feed.ErrRejected) || have != nil {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	want, err := l.wanted(ctx, o.Key)
	return want.object != nil && want.object.ID == o.ID, err
}
