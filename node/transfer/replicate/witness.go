package replicate

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/feed"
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

// maxRecentCopies is how many temporary keys can be written and deleted without hiding an earlier copy.
const maxRecentCopies = 64

// recentCopies has the last copies that were made and not deleted, oldest first. A delete is a poor
// witness: the key may be absent because the bucket has lost its write too.
type recentCopies []witness

// note records a change in a receipt.
func (c *recentCopies) note(r *metadata.Receipt, w witness) {
	stored := witness{key: r.Key, change: r.Change}
	if r.Deleted {
		stored = witness{key: r.CopyKey, change: r.CopyChange}
	}
	copies := *c
	if len(copies) == 0 || copies[len(copies)-1] != stored { // the receipt is new, or another leader's
		copies = recentCopies{stored}
	}
	copies = slices.DeleteFunc(copies, func(old witness) bool { return old.key == "" || old.key == w.key })
	r.Key, r.Change, r.Deleted, r.CopyKey, r.CopyChange = w.key, w.change, w.deleted, "", 0
	if last := len(copies) - 1; !w.deleted {
		copies = append(copies, w)
	} else if last >= 0 {
		r.CopyKey, r.CopyChange = copies[last].key, copies[last].change
	}
	*c = slices.Delete(copies, 0, max(0, len(copies)-maxRecentCopies))
}

// lostChanges reports whether an ordinary bucket lacks a change that a receipt names.
func (l link) lostChanges(ctx context.Context, r metadata.Receipt) (bool, error) {
	lost, err := l.lostCopies(ctx, witness{r.Key, r.Change, r.Deleted})
	if lost || err != nil || r.CopyKey == "" {
		return lost, err
	}
	return l.lostCopies(ctx, witness{key: r.CopyKey, change: r.CopyChange})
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
	case have != nil && l.wrote(have) && have.stamp.change > w.change: // a later write, or a version that was deleted
		want, err := l.wanted(ctx, w.key)
		return err == nil && want.object != nil && max(want.object.Seq, want.object.Changed) < have.stamp.change, err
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
	page, from, err := l.list(ctx, metadata.VersionQuery{Prefix: l.plan.prefix(), Limit: sampleSize})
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
