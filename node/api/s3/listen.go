package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
)

// eventsParameter selects MinIO's listen API. It is the only parameter that may be repeated.
const eventsParameter = "events"

// maxPing is the longest interval between two keepalives, in seconds.
const maxPing = 3600

// listen streams the events of a bucket, or of all buckets that the caller may listen to.
func (c *call) listen(ctx context.Context) error {
	if c.Notifications == nil {
		return errNoNotifications
	}
	ping, err := c.query.number("ping", 0, maxPing)
	if err != nil || ping == 0 && c.query["ping"] != "" {
		return object.Refuse(signature.InvalidArgument, "The parameter ping must be a positive number of seconds")
	}
	access := listenAccess{c}
	if err := access.Recheck(ctx); err != nil {
		return err
	}
	ctx, stream, err := c.Notifications.Open(ctx, notify.Listen{
		User: c.caller.Owner, Bucket: c.bucket.Name, Prefix: c.query["prefix"], Suffix: c.query["suffix"], Ping: time.Duration(ping) * time.Second,
		Events: strings.FieldsFunc(c.query[eventsParameter], func(r rune) bool { return r == ',' }),
	})
	if err != nil {
		return err
	}
	defer stream.Close()
	defer front.BeginStream(ctx)()
	c.body.Release()
	c.streams = true
	h := c.w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-cache")
	h.Set("X-Accel-Buffering", "no") // for nginx
	h.Set("Connection", "close")
	c.w.WriteHeader(http.StatusOK)
	// After a clean end clients reconnect, and then get the error as a response.
	if err := stream.Send(ctx, c.w, http.NewResponseController(c.w).Flush, access); err != nil {
		c.Logger.DebugContext(ctx, "event stream ended", "request_id", c.id, "err", err)
	}
	return nil
}

// listenAccess implements notify.Access. Each check uses a new object.Judge, because the work that one may do is
// limited.
type listenAccess struct{ *call }

// authenticate gives the caller its present permissions.
func (a listenAccess) authenticate(ctx context.Context) error {
	if a.caller == nil {
		return object.ErrDenied
	}
	credential, ok, err := a.credential(ctx, a.caller.ID, a.sessionToken())
	if err != nil {
		return err
	}
	if !ok || credential.Secret != a.caller.Secret || credential.Owner != a.caller.Owner {
		return object.ErrDenied
	}
	*a.caller = credential
	return nil
}

// Recheck ends a stream whose key, session, permission or bucket is gone, or whose node has no quorum.
func (a listenAccess) Recheck(ctx context.Context) error {
	err := a.authenticate(ctx)
	if err != nil {
		return err
	}
	var bucket metadata.BucketPermissions
	switch _, err = a.Registry.Bucket(ctx, a.bucket.Name); { // needs a quorum, even to find nothing
	case err == nil:
		bucket, err = a.Objects.BucketPermissions(ctx, a.bucket.Name)
	case a.addr.level == serviceLevel && errors.Is(err, metadata.ErrBucketNotFound):
		err = nil
	}
	if err != nil {
		return err
	}
	return a.Objects.NewJudge(ctx).Check(a.subject(), a.need(), bucket, "")
}

// Sight checks each event with the present permissions. ctx has pinned the bucket of the event.
func (a listenAccess) Sight(ctx context.Context, e metadata.FeedEntry) (notify.Sight, error) {
	if err := a.authenticate(ctx); err != nil {
		return notify.Sight{}, err
	}
	if a.addr.level == serviceLevel {
		if err := a.Objects.NewJudge(ctx).Check(a.subject(), a.need(), metadata.BucketPermissions{}, ""); err != nil {
			return notify.Sight{}, err
		}
	}
	bucket, err := a.Objects.BucketPermissions(ctx, e.Bucket)
	if err == nil {
		need := a.need()
		if a.addr.level == serviceLevel {
			need = policy.Needs(policy.ManageBucket).OrAny(policy.S3ListenBucketNotification, policy.S3ListenNotification)
		}
		err = a.Objects.NewJudge(ctx).Check(a.subject(), need, bucket, "")
	}
	gone := errors.Is(err, metadata.ErrBucketNotFound) || errors.Is(err, metadata.ErrBucketReplaced)
	if a.addr.level == serviceLevel && (gone || errors.Is(err, object.ErrDenied) || errors.Is(err, object.ErrTooCostly)) {
		return notify.Sight{}, nil
	}
	if err != nil {
		return notify.Sight{}, err
	}
	return notify.Sight{Event: true, Metadata: a.mayRead(ctx, bucket, e), Owner: bucket.Owner}, nil
}

// mayRead reports whether the caller may read the version of an event: by its ID, or because it is current.
func (a listenAccess) mayRead(ctx context.Context, bucket metadata.BucketPermissions, e metadata.FeedEntry) bool {
	check := func(j *object.Judge, id metadata.VersionID) error {
		reader, op := a.subject(), a.newOperation()
		op.Set(policy.KeyVersionID, string(id))
		reader.Values = op
		return j.Check(reader, policy.HeadObject.Need().ForVersion(id), bucket, e.Key)
	}
	if bucket.Versioning == metadata.Unversioned {
		return check(a.Objects.NewJudge(ctx), "") == nil
	}
	id := cmp.Or(e.VersionID, metadata.NullVersion)
	if check(a.Objects.NewJudge(ctx), id) == nil {
		return true
	}
	j := a.Objects.NewJudge(ctx)
	if check(j, "") != nil {
		return false
	}
	current, err := a.Objects.Stat(ctx, object.Target{Bucket: bucket.Name, Key: e.Key, Judge: j})
	return err == nil && current.Version() == id
}
