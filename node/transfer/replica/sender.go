package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Rule says what is replicated of a key.
type Rule struct {
	Markers bool                       // delete markers
	Deletes bool                       // permanent deletes
	Wanted  func(metadata.Object) bool // which versions the replica gets; nil for all

	// Prune deletes, even without Deletes, the versions that keep the source's current version from
	// being current in the replica.
	Prune bool

	// OldKeys returns where the replica may have the key's data, because of a rename. Optional.
	OldKeys func(context.Context) ([]OldKey, error)
	// Guard is asked before the replica's object is replaced, hidden or deleted. Optional.
	Guard feed.Guard

	// Encryption returns the encryption that a version gets in the replica. If it is nil, a version keeps its own.
	Encryption func(*metadata.Object) sse.Mode
	// MayRead is asked before a version is sent. If it is nil, the bucket's owner must be able to use the version's
	// KMS key.
	MayRead func(context.Context, *metadata.Object) error
}

func (r Rule) encryption(o *metadata.Object) sse.Mode {
	if r.Encryption == nil {
		return sse.Of(o.DataKey)
	}
	return r.Encryption(o)
}

func (r Rule) mayRead(ctx context.Context, objects *object.Service, o *metadata.Object) error {
	if r.MayRead == nil {
		return objects.CheckKMSKey(ctx, o)
	}
	return r.MayRead(ctx, o)
}

// needs reports whether the replica needs a request for a version. has is what it has under that ID.
func (r Rule) needs(o *metadata.Object, has entry) bool {
	if o.DeleteMarker && !r.Markers {
		return false
	}
	want := entryOf(o)
	if has.Content == want.Content { // a version that was sent stays up to date, whatever its tags are now
		return has.State != want.State || has.Retained
	}
	return r.Wanted == nil || r.Wanted(*o)
}

// Sender is the source's end of the protocol.
type Sender struct {
	Objects *object.Service

	// Registry stores the checkpoints. Without it, a replica that has seen one refuses the sender.
	Registry sourceRegistry
	// Carriers lets other nodes send large parts. Optional.
	Carriers *carry.Pool
}

// Sync makes the replica's versions of a key match the source. A version that is refused does not
// stop the others.
func (s *Sender) Sync(ctx context.Context, dest *remote.Client, c metadata.Consumer, key string, r Rule) error {
	session := s.NewSession()
	if s.Registry != nil {
		if _, err := session.Attach(ctx, dest, c, News{}); err != nil {
			return err
		}
	}
	return session.Sync(ctx, dest, c, key, r, nil)
}

// Sync is Sender.Sync within a session. changed has all versions that may differ, or is nil.
func (s *Session) Sync(ctx context.Context, dest *remote.Client, c metadata.Consumer, key string, r Rule, changed []metadata.VersionID) error {
	return s.newKeySync(dest, c, key, r).run(ctx, changed)
}

// Preview reports what Sync would do, and changes nothing. The session need not be attached.
func (s *Session) Preview(ctx context.Context, dest *remote.Client, c metadata.Consumer, key string, r Rule, report func(Effect)) error {
	k := s.newKeySync(dest, c, key, r)
	k.preview = report
	return k.run(ctx, nil)
}

// An Action is what happens to one version.
type Action string

// The actions. All but ActionCopy and ActionConflict destroy something.
const (
	ActionCopy      Action = "copy"
	ActionDelete    Action = "delete"
	ActionOverwrite Action = "overwrite" // its bytes are replaced
	ActionUpdate    Action = "update"    // its tags, ACL or lock are replaced
	ActionConflict  Action = "conflict"  // the command cannot be carried out for it
)

// An Effect is an action on a version.
type Effect struct {
	Key     string
	Version metadata.VersionID // "" in an ordinary bucket
	Action  Action
	Reason  string // for a conflict, or to point out a delete marker
}

// markerNote tells a delete marker from data in a list of effects.
func (e entry) markerNote() string {
	if e.Marker {
		return "a delete marker"
	}
	return ""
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
	b, err := objects.BucketPermissions(ctx, name)
	if err == nil && b.Feed != id {
		err = fmt.Errorf("the replication rule of bucket %q has changed", name)
	}
	return b.Bucket, err
}

// oldestChanged returns the lowest change number that one of the versions can have, or 0 if a key's whole
// history must be compared.
func (s *Sender) oldestChanged(ctx context.Context, b *metadata.Bucket, key string, changed []metadata.VersionID) (uint64, error) {
	if len(changed) == 0 || b.Name == "" || s.Registry == nil {
		return 0, nil
	}
	oldest := uint64(math.MaxUint64)
	for _, id := range slices.Compact(slices.Sorted(slices.Values(changed))) {
		seq := id.ChangeNumber()
		if b.Imported { // the ID may come from another store
			o, err := s.Registry.ObjectVersion(ctx, b.Name, key, id)
			if err != nil && !isAbsent(err) {
				return 0, err
			}
			seq = o.Seq
		}
		oldest = min(oldest, seq)
	}
	return oldest, nil
}

func isAbsent(err error) bool {
	return errors.Is(err, metadata.ErrVersionNotFound) || errors.Is(err, metadata.ErrInvalidVersionID)
}

// classify marks the replica's refusals of one key, and the failures of a KMS key at either side.
func classify(err error) error {
	if errors.Is(err, feed.ErrRejected) {
		return err
	}
	if kms.Unusable(err) || remote.AboutKMSKey(err) {
		return fmt.Errorf("%w: %w", feed.ErrRejected, err)
	}
	if refusal := new(remote.Error); errors.As(err, &refusal) && refusal.Status >= http.StatusBadRequest && refusal.Status < http.StatusInternalServerError &&
		refusal.Header.Get(modeHeader) != "" && !errors.Is(err, ErrChanged) {
		return fmt.Errorf("%w: %w", feed.ErrRejected, err)
	}
	return err
}

// eachVersion visits the versions of one key, newest first, down to a change number.
func eachVersion(ctx context.Context, objects *object.Service, bucket, key string, oldest uint64, visit func(*metadata.ListedVersion) error) error {
	// The prefix also selects longer keys, and most keys have few versions: the first page is small.
	q := metadata.VersionQuery{Prefix: key, Limit: 8}
	for {
		page, err := objects.ListVersions(ctx, bucket, q)
		for i := 0; i < len(page.Versions) && page.Versions[i].Key == key && err == nil; i++ {
			if page.Versions[i].Seq < oldest {
				return nil
			}
			err = visit(&page.Versions[i])
		}
		if err != nil || page.NextKey != key {
			return err
		}
		q.Marker, q.VersionMarker, q.Limit = key, page.NextVersion, min(8*q.Limit, pageSize)
	}
}

// currentVersion returns the current version or delete marker of a key, if it has one.
func currentVersion(ctx context.Context, objects *object.Service, bucket, key string) (_ metadata.Object, found bool, err error) {
	page, err := objects.ListVersions(ctx, bucket, metadata.VersionQuery{Prefix: key, Limit: 1})
	if err != nil || len(page.Versions) == 0 || page.Versions[0].Key != key {
		return metadata.Object{}, false, err
	}
	return page.Versions[0].Object, true, nil
}
