package replicate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

var (
	errReplaced     = object.ErrReplaced
	errUnsubscribed = errors.New("the bucket or its replication configuration has been deleted")
)

// source is what matters about the source bucket.
type source struct {
	deleted     bool // it was empty then; a bucket that has its name now is another one
	unversioned bool
	versioning  metadata.VersioningState
}

// source looks up the consumer's bucket. Call it after reading rows by the bucket's name: if the
// bucket still exists then, they were its rows.
func (l link) source(ctx context.Context) (source, error) {
	if !l.consumer.Deleted.IsZero() {
		return source{deleted: true}, nil
	}
	b, err := l.Registry.Bucket(ctx, l.consumer.Bucket)
	switch {
	case errors.Is(err, metadata.ErrBucketNotFound):
		return source{deleted: true}, l.certain(err)
	case err != nil:
		return source{}, err
	case b.Feed != l.consumer.Feed:
		return source{}, errUnsubscribed
	}
	return source{unversioned: b.Versioning == metadata.Unversioned, versioning: b.Versioning}, nil
}

// certain returns nil unless this node must doubt that something is absent.
func (l link) certain(absent error) error {
	if err := l.Objects.Doubt(absent); errors.Is(err, object.ErrMayExist) {
		return err
	}
	return nil
}

// list returns a page of the source's versions, which is empty if the bucket has been deleted.
func (l link) list(ctx context.Context, q metadata.VersionQuery) (metadata.VersionPage, source, error) {
	page, listErr := l.Registry.ObjectVersions(ctx, l.consumer.Bucket, q)
	from, err := l.source(ctx)
	if err != nil || from.deleted {
		return metadata.VersionPage{}, from, err
	}
	return page, from, listErr
}

// goal is what an ordinary destination should have under a key. The zero value asks for nothing.
type goal struct {
	object *metadata.Object
	rule   *Rule // that selects the object
	absent bool  // a copy must be deleted
	owned  bool  // deletes are replicated, so the copy needs a stamp

	// For a new copy:
	change uint64 // for its stamp
	data   *object.Snapshot
}

// goal decides about a key from its versions, newest first. It passes over delete markers that are
// not replicated. found is false if an older version could change the result.
func (p *plan) goal(from source, key string, versions []metadata.ListedVersion) (g goal, found bool) {
	deletes := p.deleteRule(key)
	if deletes == nil {
		return g, true
	}
	for i := range versions {
		switch o := &versions[i].Object; {
		case !o.DeleteMarker:
			if g.rule = p.ruleFor(o); g.rule != nil {
				g.object, g.owned = o, deletes.Markers.On() || deletes.Deletes.On()
			}
			return g, true
		case deletes.Markers.On():
			return goal{absent: true}, true
		}
	}
	return goal{absent: deletes.removes(from.unversioned)}, false
}

// wanted reads the goal of one key.
func (l link) wanted(ctx context.Context, key string) (goal, error) {
	q := metadata.VersionQuery{Prefix: key, Limit: 1}
	for {
		page, from, err := l.list(ctx, q)
		if err != nil {
			return goal{}, err
		}
		own, _ := cutKey(page.Versions, key)
		g, found := l.plan.goal(from, key, own)
		if found || page.NextKey != key {
			if g.absent {
				err = l.certain(metadata.ErrObjectNotFound)
			}
			return g, err
		}
		q.Marker, q.VersionMarker, q.Limit = key, page.NextVersion, pageSize
	}
}

// cutKey splits off the leading versions that have a key.
func cutKey(versions []metadata.ListedVersion, key string) (own, rest []metadata.ListedVersion) {
	n := 0
	for n < len(versions) && versions[n].Key == key {
		n++
	}
	return versions[:n], versions[n:]
}

func (l link) target(ctx context.Context, o *metadata.Object) object.Target {
	return object.Target{Bucket: o.Bucket, Key: o.Key, VersionID: o.Version(), Judge: l.Objects.NewJudge(ctx)}
}

// snapshot opens the object of a goal. A null version may have grown or been replaced since it was
// listed. The goal then takes the new one, because starting again might never end. The caller must close
// want.data, even after an error.
func (l link) snapshot(ctx context.Context, want *goal) error {
	data, err := l.Objects.Snapshot(ctx, l.target(ctx, want.object))
	if err != nil {
		return fmt.Errorf("cannot read the source: %w", err)
	}
	want.data = data
	if from, err := l.source(ctx); err != nil || from.deleted { // the lookup was by name
		return cmp.Or(err, errReplaced)
	}
	if want.object, want.rule = &data.Object, l.plan.ruleFor(&data.Object); want.rule == nil {
		return errReplaced
	}
	return cmp.Or(l.checkEncryption(want.object), l.mayRead(ctx, want.object))
}
