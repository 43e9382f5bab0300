package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
)

// keySync makes the versions of one key in the replica match the source.
type keySync struct {
	client
	*Sender
	consumer metadata.Consumer
	key      string
	rule     Rule
	preview  func(Effect) // if set, it gets each change in place of the replica

	bucket  metadata.Bucket
	extra   map[metadata.VersionID]entry // the replica's versions that were not found at the source yet
	bySeq   map[uint64]entry
	refused error  // the first refusal of a version
	shows   bool   // the replica may have a current object under the key
	newest  uint64 // the change number of the replica's current version, if that was listed
}

func (s *Session) newKeySync(dest *remote.Client, c metadata.Consumer, key string, r Rule) *keySync {
	return &keySync{
		client: client{dest, c.Feed, s}, Sender: s.sender, consumer: c, key: key, rule: r,
		extra: map[metadata.VersionID]entry{}, bySeq: map[uint64]entry{},
	}
}

func (k *keySync) run(ctx context.Context, changed []metadata.VersionID) (err error) {
	ctx = kms.WithUser(ctx, k.consumer.Owner)
	if k.bucket, err = k.sourceBucket(ctx, k.consumer); err != nil {
		return err
	}
	oldest, err := k.oldestChanged(ctx, &k.bucket, k.key, changed)
	if err != nil {
		return err
	}
	has, err := k.versions(ctx, k.key, oldest)
	if err != nil {
		return classify(err)
	}
	if k.shows = oldest > 0; len(has) > 0 {
		k.shows, k.newest = !has[0].Marker, has[0].Seq
	}
	for _, e := range has {
		k.extra[e.ID], k.bySeq[e.Seq] = e, e
	}
	if k.bucket.Name != "" { // newest first, so that the replica never shows an old version as current
		err = eachVersion(ctx, k.Objects, k.bucket.Name, k.key, oldest, func(v *metadata.ListedVersion) error { return k.keepGoing(k.send(ctx, v)) })
	}
	has = slices.DeleteFunc(has, func(e entry) bool { return k.extra[e.ID] != e })
	switch {
	case err != nil || len(has) == 0:
	case oldest > 0 && !k.rule.Deletes: // what becomes of them depends on the older versions
		clear(k.extra)
		return k.run(ctx, nil)
	default:
		err = k.settle(ctx, has)
	}
	return cmp.Or(err, k.refused)
}

// versions lists the replica's versions of a key, newest first, down to a change number.
func (c client) versions(ctx context.Context, key string, oldest uint64) ([]entry, error) {
	f := fields{KeyParameter: {key}}
	f.number("oldest", oldest)
	has, _, err := c.list(ctx, opVersions, url.Values(f))
	return slices.DeleteFunc(has, func(e entry) bool { return e.Seq < oldest }), err // an earlier release lists them all
}

// keepGoing notes a refusal, which must not stop the other versions.
func (k *keySync) keepGoing(err error) error {
	if err = classify(err); errors.Is(err, feed.ErrRejected) {
		k.refused, err = cmp.Or(k.refused, err), nil
	}
	return err
}

// settle decides about the versions that only the replica has. It begins with the oldest, so that the
// replica never shows an old version as current.
func (k *keySync) settle(ctx context.Context, extra []entry) (err error) {
	var current metadata.Object
	var exists bool
	if k.bucket.Name != "" && !k.rule.Deletes {
		current, exists, err = currentVersion(ctx, k.Objects, k.bucket.Name, k.key)
	}
	// Removing a marker destroys nothing, but it must not bring back a key that the source lacks.
	keepMarkers := !exists && slices.ContainsFunc(extra, func(e entry) bool { return !e.Marker })
	for i := len(extra) - 1; i >= 0 && err == nil; i-- {
		e := extra[i]
		hides := exists && e.Seq >= current.Seq
		if k.rule.Deletes || hides && k.rule.Prune || e.Marker && !keepMarkers {
			err = k.keepGoing(k.delete(ctx, e))
			continue
		}
		if !e.Retained && k.session.snapshot().guarded {
			err = k.keepGoing(k.ifAbsent(ctx, e, opRetain))
		}
		if hides && k.preview == nil {
			k.refused = cmp.Or(k.refused, fmt.Errorf("%w: version %s was deleted here, but is still current in the replica; "+
				"write the key again, or see \"partctl feed prune --help\"", feed.ErrRejected, e.ID))
		}
	}
	return err
}

// send brings one version up to date.
func (k *keySync) send(ctx context.Context, listed *metadata.ListedVersion) error {
	has := k.extra[listed.Version()]
	delete(k.extra, listed.Version())
	if !k.rule.needs(&listed.Object, has) {
		return nil
	}
	var data *object.Snapshot
	if !listed.DeleteMarker && k.preview == nil && has.Content != entryOf(&listed.Object).Content {
		var err error
		switch data, err = k.Objects.Snapshot(ctx, k.target(ctx, listed.Version())); {
		case errors.Is(err, object.ErrReplaced) && listed.VersionID != "":
			return nil // it was deleted permanently, so the replica does not need it
		case err != nil:
			return err
		case data.Object.Seq != listed.Seq:
			listed.Superseded = time.Time{}
		}
		defer data.Close()
		// A null version may have grown or been replaced since the listing. Starting again might never end.
		if listed.Object = data.Object; !k.rule.needs(&listed.Object, has) {
			return nil
		}
	}
	// The listing was by name, and another user may have that name by now.
	if _, err := feedBucket(ctx, k.Objects, k.bucket.Name, k.source); err != nil {
		return err
	}
	v := &version{Object: listed.Object, Superseded: listed.Superseded, Versioning: k.bucket.Versioning, SSE: k.rule.encryption(&listed.Object)}
	if want := entryOf(&v.Object); has.Content == want.Content {
		if k.preview != nil && has.State == want.State || k.previewed(v.Version(), ActionUpdate) {
			return nil
		}
		return k.writeVersion(ctx, opUpdate, change(v, has), v)
	}
	if hides := v.DeleteMarker && k.shows && v.Seq >= k.newest; hides || has.ID != "" {
		if err := k.rule.Guard.Check(ctx, hides); err != nil {
			return err
		}
	}
	mayDelete := k.rule.Deletes || k.rule.Prune
	// After a registry restore, the source can use a change number for a second time.
	if other, taken := k.bySeq[v.Seq]; taken && other.ID != v.Version() && mayDelete {
		if err := k.delete(ctx, other); err != nil {
			return err
		}
	}
	if has.Seq > v.Seq && mayDelete && k.preview == nil { // likewise, its null version can be older than the replica's
		if err := k.remove(ctx, has, OpDelete); err != nil {
			return err
		}
		has = entry{}
	}
	action := ActionCopy
	if has.ID != "" && has.Content != damagedContent {
		action = ActionOverwrite
	}
	if k.previewed(v.Version(), action) {
		return nil
	}
	return k.put(ctx, v, data, has)
}

// previewed reports whether an action is only to be shown.
func (k *keySync) previewed(id metadata.VersionID, action Action) bool {
	if k.preview != nil {
		k.preview(Effect{Key: k.key, Version: id, Action: action})
	}
	return k.preview != nil
}

// write sends a request that changes the replica, for the source's change with the given number.
func (k *keySync) write(ctx context.Context, op string, r remote.Request, change uint64) error {
	link, err := k.session.cover(ctx, k.client, k.consumer, change)
	if err == nil {
		fields(r.Query).id("link", link)
		_, err = k.post(ctx, op, r)
	}
	return err
}

// writeVersion is write for the last change of a version. One without a number is older than the
// replication rule, and so than every checkpoint of this session.
func (k *keySync) writeVersion(ctx context.Context, op string, r remote.Request, v *version) error {
	return k.write(ctx, op, r, max(v.Seq, v.Changed))
}

func (k *keySync) delete(ctx context.Context, e entry) error {
	delete(k.extra, e.ID)
	return k.ifAbsent(ctx, e, OpDelete)
}

// ifAbsent tells the replica that a version is gone. It looks for the version once more, because a listing
// of several pages is not a snapshot.
func (k *keySync) ifAbsent(ctx context.Context, e entry, op string) error {
	if k.bucket.Name != "" {
		if _, err := k.Objects.Stat(ctx, k.target(ctx, e.ID)); !isAbsent(err) {
			if errors.Is(err, object.ErrDeleteMarker) {
				return nil
			}
			return err
		}
	}
	return k.remove(ctx, e, op)
}

// remove has a version deleted or retained, unless this node must doubt that its registry knows every version.
func (k *keySync) remove(ctx context.Context, e entry, op string) (err error) {
	if err := k.Objects.Doubt(metadata.ErrVersionNotFound); errors.Is(err, object.ErrMayExist) {
		return err
	}
	if op == OpDelete && k.preview != nil {
		k.preview(Effect{Key: k.key, Version: e.ID, Action: ActionDelete, Reason: e.markerNote()})
		return nil
	}
	if op == OpDelete && !e.Marker {
		if err := k.rule.Guard.Check(ctx, true); err != nil {
			return err
		}
	}
	var change uint64
	if k.session.snapshot().guarded {
		if change, err = k.changeNumber(ctx, k.consumer); err != nil {
			return err
		}
	}
	return k.write(ctx, op, remote.Request{Query: url.Values{KeyParameter: {k.key}, VersionParameter: {string(e.ID)}, "was": {e.digest()}}}, change)
}

func (k *keySync) target(ctx context.Context, id metadata.VersionID) object.Target {
	return object.Target{Bucket: k.bucket.Name, Key: k.key, VersionID: id, Judge: k.Objects.NewJudge(ctx)}
}
