package replicate

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
)

// An ordinary bucket cannot tell whether its source has returned to an earlier state. So a copy is
// deleted, or replaced by an older object, only for a client's delete that is newer than that copy.

const pruneHint = `, so it is kept; see "partctl feed prune --help"`

var (
	errOnlyThere  = reject("the object exists only at the destination" + pruneHint)
	errNewerThere = reject("the destination has a newer object" + pruneHint)
)

// overrule stands for a client's change that is newer than every copy.
var overrule = feed.Changes{Deleted: math.MaxUint64}

// step is what an ordinary bucket needs for one key. The zero value is nothing.
type step struct {
	want   goal
	have   *remoteObject
	action replica.Action
}

// decide compares one key. It returns errOnlyThere or errNewerThere for a difference that must stay.
func (l link) decide(ctx context.Context, key string, why feed.Changes) (s step, err error) {
	if s.want, err = l.wanted(ctx, key); err != nil {
		return s, err
	}
	if s.want.object == nil && !s.want.absent {
		return s, feed.ErrSkipped
	}
	if s.want.object != nil {
		if err := l.checkEncryption(s.want.object); err != nil {
			return s, err
		}
		if err := l.checkKey(ctx, s.want); err != nil {
			return s, err
		}
	}
	s.have, err = l.head(ctx, key, s.want.absent)
	switch {
	case err != nil, s.want.absent && (s.have == nil || !l.wrote(s.have)):
	case s.want.absent && why.Deleted > s.have.stamp.change:
		s.action = replica.ActionDelete
	case s.want.absent:
		var expires func(string) bool
		if expires, err = l.expiry(ctx); err == nil && !expires(key) {
			err = errOnlyThere
		}
	case s.have == nil:
		s.action = replica.ActionCopy
	case l.isCopy(s.have, s.want):
		s.action, err = l.actionForCopy(ctx, s.have, s.want.object)
	default:
		s.action, err = replica.ActionOverwrite, l.checkOlder(ctx, s.have, s.want.object, why)
	}
	return s, err
}

// sync makes an ordinary bucket match the present state of a key. It returns what it has changed
// there, if that was the object itself.
func (l link) sync(ctx context.Context, key string, why feed.Changes) (witness, error) {
	ctx = kms.WithUser(ctx, l.consumer.Owner)
	l.abortAbandoned(ctx, key)
	s, err := l.decide(ctx, key, why)
	if err != nil || s.action == "" {
		return witness{}, err
	}
	if s.action == replica.ActionUpdate {
		if err := l.update(ctx, s.have, s.want.object); !errors.Is(err, errNoUpdates) {
			return witness{}, err
		}
	}
	made := witness{key: key, deleted: s.action == replica.ActionDelete}
	if !made.deleted {
		err = l.snapshot(ctx, &s.want)
		defer s.want.data.Close()
	}
	if err == nil && s.have != nil {
		err = why.Guard.Check(ctx, made.deleted)
	}
	if err != nil {
		return witness{}, err
	}
	if made.deleted {
		if why.Deleted != overrule.Deleted { // which is no real number
			made.change = why.Deleted
		}
		err = l.call(ctx, "delete the copy", remote.Request{Method: http.MethodDelete, Key: key}, nil)
	} else {
		made.change = writtenAt(s.want.object, why)
		s.want.change = made.change
		err = l.upload(ctx, s.want)
	}
	if err != nil {
		return witness{}, err
	}
	return made, nil
}

// writtenAt returns the change number at which the data of o was written, or a slightly lower one. A
// change of tags must not make an old object look new.
func writtenAt(o *metadata.Object, why feed.Changes) uint64 {
	if number := o.VersionID.ChangeNumber(); number != 0 && number <= max(o.Seq, o.Changed) {
		return number
	}
	return max(why.Written, min(o.Changed, uint64(max(0, o.Modified.UnixMicro())))) // change numbers follow the clock
}

// checkOlder returns errNewerThere unless the destination's object may be replaced by o.
func (l link) checkOlder(ctx context.Context, have *remoteObject, o *metadata.Object, why feed.Changes) error {
	numbered, own := l.wrote(have) && have.stamp.change != 0, writtenAt(o, why)
	switch {
	case numbered && (own >= have.stamp.change || why.Deleted > have.stamp.change):
		return nil
	case numbered && own != 0:
		return errNewerThere
	case !numbered && (why.Written != 0 || why.Deleted > own || object.Unquote(have.header.Get("Etag")) == o.ETag):
		return nil
	}
	// One of the two was written without replication, so only the clocks can tell.
	written, err := http.ParseTime(have.header.Get("Last-Modified"))
	if err != nil {
		return errNewerThere
	}
	if written.Equal(o.Modified.Truncate(time.Second)) { // a listing may have fractions of a second
		page, err := l.dest.Browse(ctx, remote.Query{Prefix: o.Key, Limit: 1})
		if err != nil {
			return err
		}
		if len(page.Entries) == 1 && page.Entries[0].Key == o.Key {
			written = page.Entries[0].Modified
		}
	}
	if written.After(o.Modified) {
		return errNewerThere
	}
	return nil
}

// expiry returns a function that reports whether a lifecycle rule of the source can expire a key. Expiry
// is not replicated, so it is no fault if only the destination has such a key.
func (l link) expiry(ctx context.Context) (func(key string) bool, error) {
	var rules []object.LifecycleRule
	b, err := l.Objects.BucketPermissions(ctx, l.consumer.Bucket)
	if gone := errors.Is(err, metadata.ErrBucketNotFound) || !l.consumer.Deleted.IsZero(); gone {
		return func(string) bool { return true }, nil // nobody is left to report to
	}
	if err == nil {
		rules, err = l.Objects.LifecycleRules(ctx, &b)
	}
	return func(key string) bool {
		return slices.ContainsFunc(rules, func(r object.LifecycleRule) bool {
			return !r.Off && strings.HasPrefix(key, r.Prefix) && (r.ExpireDays > 0 || !r.ExpireFrom.IsZero())
		})
	}, err
}
