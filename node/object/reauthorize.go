package object

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// A client decides how long its request stays open, and its permissions may change meanwhile. So the
// Judge of a request that writes records the checks that it has passed, and repeats them after a
// document has been read and before data is committed.

var errRevoked = Refuse(ErrDenied, "The access key or session was revoked while the request was in progress")

// passedCheck is a call of Judge.Check that succeeded.
type passedCheck struct {
	who    Subject
	need   policy.Need
	bucket metadata.BucketRights
	key    string
}

// checkLog has the checks of one request.
type checkLog struct {
	began  time.Time
	passed []passedCheck
}

// RecordChecks makes Reauthorize repeat the checks that pass from now on.
func (j *Judge) RecordChecks() { j.log = &checkLog{began: time.Now()} }

// Reauthorize replaces the caller and the bucket of a request with their present state, and repeats
// the recorded checks that this may affect. caller is nil for an anonymous request. Conditions on the
// time still see the time of the first check.
func (j *Judge) Reauthorize(ctx context.Context, keys Keyring, caller *Credential, bucket *metadata.BucketRights) (err error) {
	if j.log != nil && time.Since(j.log.began) > metadata.RightsAge {
		// One more round trip does not matter to so long a request, and makes the rows below current.
		if _, err := j.registry.Bucket(ctx, bucket.Name); err != nil && !errors.Is(err, metadata.ErrBucketNotFound) {
			return err
		}
	}
	if caller != nil {
		if err := caller.refresh(ctx, keys); err != nil {
			return err
		}
	}
	if bucket.Name != "" {
		present, err := j.service.BucketRights(ctx, bucket.Name)
		if err != nil {
			return err
		}
		*bucket = present
	}
	log := j.log
	if log == nil {
		return nil
	}
	j.log = nil // the repeated checks are not recorded again
	defer func() { j.log = log }()
	for i := 0; i < len(log.passed) && err == nil; i++ {
		err = j.repeat(ctx, &log.passed[i], caller, bucket)
	}
	return err
}

func (j *Judge) repeat(ctx context.Context, was *passedCheck, caller *Credential, own *metadata.BucketRights) (err error) {
	now := *was
	if caller != nil && now.who.User != "" {
		now.who.Identity = caller.Identity
	}
	switch {
	case was.bucket.Owner == "": // it does not exist yet, or the request has no bucket
	case was.bucket.Name == own.Name:
		now.bucket = *own
	default:
		if now.bucket, err = j.service.BucketRights(ctx, was.bucket.Name); err != nil {
			return err
		}
	}
	if now.who.Identity == was.who.Identity && sameRights(&now.bucket, &was.bucket) {
		return nil
	}
	j.Effort = *NewEffort()
	if err = j.Check(now.who, now.need, now.bucket, now.key); err == nil {
		*was = now
	}
	return err
}

func sameRights(a, b *metadata.BucketRights) bool {
	return a.Owner == b.Owner && a.Versioning == b.Versioning && a.Ownership == b.Ownership &&
		bytes.Equal(a.Policy, b.Policy) && bytes.Equal(a.ACL, b.ACL) && bytes.Equal(a.Public, b.Public)
}

// refresh gives the credential its present permissions.
func (c *Credential) refresh(ctx context.Context, keys Keyring) (err error) {
	present, ok := *c, true
	switch {
	case c.Refresher != nil:
		present, ok, err = c.Refresher.Refresh(ctx)
	case c.Session == nil && c.Secret != "":
		present, ok, err = keys.Credential(ctx, c.ID)
	}
	if err != nil {
		return err
	}
	if !ok || present.Secret != c.Secret || present.Owner != c.Owner {
		return errRevoked
	}
	c.Identity = present.Identity
	return nil
}

type commitCheckKey struct{}

// WithCommitCheck returns a context for a request that writes. The Service calls check when the data
// is stored, and commits it only if that returns nil.
func WithCommitCheck(ctx context.Context, check func(context.Context) error) context.Context {
	return context.WithValue(ctx, commitCheckKey{}, check)
}

func checkCommit(ctx context.Context) error {
	if check, _ := ctx.Value(commitCheckKey{}).(func(context.Context) error); check != nil {
		return check(ctx)
	}
	return nil
}
