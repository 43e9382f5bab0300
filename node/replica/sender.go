package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/remote"
)

// Rule says what is replicated of a key.
type Rule struct {
	Markers bool                       // delete markers
	Deletes bool                       // permanent deletes
	Wanted  func(metadata.Object) bool // which versions the replica gets; nil for all
}

// needs reports whether the replica needs a request for a version. has is what it has under that ID.
func (r Rule) needs(o *metadata.Object, has entry) bool {
	if o.DeleteMarker && !r.Markers {
		return false
	}
	want := entryOf(o)
	if has.Content == want.Content { // a version that was sent stays up to date, whatever its tags are now
		return has.State != want.State
	}
	return r.Wanted == nil || r.Wanted(*o)
}

// Sender is the source's end of the protocol.
type Sender struct{ Objects *object.Service }

// keySync makes the versions of one key in the replica match the source.
type keySync struct {
	client
	objects *object.Service
	bucket  metadata.Bucket
	key     string
	rule    Rule
	extra   map[metadata.VersionID]entry // the replica's versions that were not found at the source yet
	bySeq   map[uint64]entry
}

// Sync makes the replica's versions of a key match the source. A version that is refused does not
// stop the others.
func (s *Sender) Sync(ctx context.Context, dest *remote.Client, c metadata.Consumer, key string, r Rule) error {
	k := keySync{client: client{dest, c.Feed}, objects: s.Objects, key: key, rule: r, extra: map[metadata.VersionID]entry{}, bySeq: map[uint64]entry{}}
	has, _, err := k.list(ctx, opVersions, url.Values{KeyParameter: {key}})
	if err != nil {
		return classify(err)
	}
	for _, e := range has {
		k.extra[e.ID], k.bySeq[e.Seq] = e, e
	}
	if k.bucket, err = s.sourceBucket(ctx, c); err != nil {
		return err
	}
	var refused error
	keepGoing := func(err error) error {
		if err = classify(err); errors.Is(err, feed.ErrRejected) {
			refused, err = cmp.Or(refused, err), nil
		}
		return err
	}
	if k.bucket.Name != "" { // newest first, so that the replica never shows an old version as current
		err = eachVersion(ctx, s.Objects, c.Bucket, key, func(v *metadata.ListedVersion) error { return keepGoing(k.send(ctx, v)) })
	}
	for i := len(has) - 1; i >= 0 && err == nil && r.Deletes; i-- { // oldest first, for the same reason
		if e, gone := k.extra[has[i].ID]; gone {
			err = keepGoing(k.delete(ctx, e))
		}
	}
	return cmp.Or(err, refused)
}

// sourceBucket returns the bucket of a consumer, or the zero value if it has been deleted.
func (s *Sender) sourceBucket(ctx context.Context, c metadata.Consumer) (metadata.Bucket, error) {
	if !c.Deleted.IsZero() {
		return metadata.Bucket{}, nil
	}
	return feedBucket(ctx, s.Objects, c.Bucket, c.Feed)
}

// feedBucket returns a bucket if it still has the feed.
func feedBucket(ctx context.Context, objects *object.Service, name string, id metadata.FeedID) (metadata.Bucket, error) {
	b, err := objects.BucketRights(ctx, name)
	if err == nil && b.Feed != id {
		err = fmt.Errorf("the replication rule of bucket %q has changed", name)
	}
	return b.Bucket, err
}

// classify marks the replica's refusals of one key.
func classify(err error) error {
	if refusal := new(remote.Error); errors.As(err, &refusal) && refusal.Status >= http.StatusBadRequest && refusal.Status < http.StatusInternalServerError &&
		refusal.Header.Get(modeHeader) != "" {
		return fmt.Errorf("%w: %w", feed.ErrRejected, err)
	}
	return err
}

// eachVersion visits the versions of one key, newest first.
func eachVersion(ctx context.Context, objects *object.Service, bucket, key string, visit func(*metadata.ListedVersion) error) error {
	// The prefix also selects longer keys, and most keys have few versions: the first page is small.
	q := metadata.VersionQuery{ListQuery: metadata.ListQuery{Prefix: key, Limit: 8}}
	for {
		page, err := objects.ListVersions(ctx, bucket, q)
		for i := 0; i < len(page.Versions) && page.Versions[i].Key == key && err == nil; i++ {
			err = visit(&page.Versions[i])
		}
		if err != nil || page.NextKey != key {
			return err
		}
		q.Marker, q.VersionMarker, q.Limit = key, page.NextVersion, pageSize
	}
}

// send brings one version up to date.
func (k *keySync) send(ctx context.Context, listed *metadata.ListedVersion) error {
	has := k.extra[listed.Version()]
	delete(k.extra, listed.Version())
	if !k.rule.needs(&listed.Object, has) {
		return nil
	}
	// The listing was by name, and another user may have that name by now.
	if _, err := feedBucket(ctx, k.objects, k.bucket.Name, k.source); err != nil {
		return err
	}
	v := &version{Object: listed.Object, Superseded: listed.Superseded, Versioning: k.bucket.Versioning, Encrypt: len(listed.DataKey) > 0}
	if has.Content == entryOf(&v.Object).Content {
		_, err := k.post(ctx, opUpdate, change(v, has))
		return err
	}
	// After a registry restore, the source can use a change number for a second time.
	if other, taken := k.bySeq[v.Seq]; taken && other.ID != v.Version() && k.rule.Deletes {
		if err := k.delete(ctx, other); err != nil {
			return err
		}
	}
	if has.Seq > v.Seq && k.rule.Deletes { // likewise, its null version can be older than the replica's
		if err := k.remove(ctx, has); err != nil {
			return err
		}
		has = entry{}
	}
	return k.put(ctx, v, has)
}

// delete removes a version from the replica. It looks for the version once more, because a listing
// of several pages is not a snapshot.
func (k *keySync) delete(ctx context.Context, e entry) error {
	if k.bucket.Name != "" {
		_, err := k.objects.Stat(ctx, k.target(ctx, e.ID))
		if !errors.Is(err, metadata.ErrVersionNotFound) && !errors.Is(err, metadata.ErrInvalidVersionID) {
			if errors.Is(err, object.ErrDeleteMarker) {
				return nil
			}
			return err
		}
	}
	return k.remove(ctx, e)
}

// remove deletes a version, unless this node must doubt that its registry knows every version.
func (k *keySync) remove(ctx context.Context, e entry) error {
	if err := k.objects.Doubt(metadata.ErrVersionNotFound); errors.Is(err, object.ErrMayExist) {
		return err
	}
	delete(k.extra, e.ID)
	_, err := k.post(ctx, OpDelete, remote.Request{Query: url.Values{KeyParameter: {k.key}, "id": {string(e.ID)}, "was": {e.digest()}}})
	return err
}

func (k *keySync) target(ctx context.Context, id metadata.VersionID) object.Target {
	return object.Target{Bucket: k.bucket.Name, Key: k.key, VersionID: id, Judge: k.objects.NewJudge(ctx)}
}
