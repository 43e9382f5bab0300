package object

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// A client controls how long its request stays open, and its permissions may be revoked during that time. For a
// request that writes, the Judge (which authorizes one request) therefore records the permission checks that have
// passed. The APIs call Reauthorize to repeat those checks after they have read an XML or JSON body, and before
// object data is committed.

var errRevoked = Refuse(ErrDenied, "The access key or session was revoked while the request was in progress")

// passedCheck holds the arguments of a successful call of Judge.Check.
type passedCheck struct {
	who    policy.Subject
	need   policy.Need
	bucket metadata.BucketPermissions
	key    string
}

// checkLog records the successful checks of one request.
type checkLog struct {
	began  time.Time
	passed []passedCheck
}

// RecordChecks starts to record successful checks, so that Reauthorize can repeat them.
func (j *Judge) RecordChecks() { j.log = &checkLog{began: time.Now()} }

// Reauthorize reloads the caller's credential and the bucket's settings, updating *caller and *bucket. It then
// repeats the recorded checks whose inputs have changed. caller is nil for an anonymous request. Policy conditions
// on the current time are evaluated with the time of the original check.
func (j *Judge) Reauthorize(ctx context.Context, keys Keyring, caller *iam.Credential, bucket *metadata.BucketPermissions) (err error) {
	if j.log != nil && time.Since(j.log.began) > metadata.PermissionsAge {
		// The lookups below read the local copy of the registry, which may lag by up to metadata.PermissionsAge. This
		// linearizable read is made only to bring that copy up to date. It is skipped for requests younger than
		// PermissionsAge, because only in a longer request is the extra delay negligible.
		if _, err := j.registry.Bucket(ctx, bucket.Name); err != nil && !errors.Is(err, metadata.ErrBucketNotFound) {
			return err
		}
	}
	if caller != nil {
		if err := refresh(ctx, caller, keys); err != nil {
			return err
		}
	}
	if bucket.Name != "" {
		present, err := j.service.BucketPermissions(ctx, bucket.Name)
		if err != nil {
			return err
		}
		*bucket = present
	}
	log := j.log
	if log == nil {
		return nil
	}
	j.log = nil // do not record the repeated checks
	defer func() { j.log = log }()
	for i := 0; i < len(log.passed) && err == nil; i++ {
		err = j.repeat(ctx, &log.passed[i], caller, bucket)
	}
	return err
}

func (j *Judge) repeat(ctx context.Context, was *passedCheck, caller *iam.Credential, own *metadata.BucketPermissions) (err error) {
	now := *was
	if caller != nil && now.who.User != "" {
		now.who.Identity = caller.Identity
	}
	switch {
	case was.bucket.Owner == "": // the bucket does not exist yet, or the request has no bucket
	case was.bucket.Name == own.Name:
		now.bucket = *own
	default:
		if now.bucket, err = j.service.BucketPermissions(ctx, was.bucket.Name); err != nil {
			return err
		}
	}
	if now.who.Identity == was.who.Identity && samePermissions(&now.bucket, &was.bucket) {
		return nil
	}
	j.Effort = *policy.NewEffort()
	if err = j.Check(now.who, now.need, now.bucket, now.key); err == nil {
		*was = now
	}
	return err
}

func samePermissions(a, b *metadata.BucketPermissions) bool {
	return a.Owner == b.Owner && a.Versioning == b.Versioning && a.Ownership == b.Ownership &&
		bytes.Equal(a.Policy, b.Policy) && bytes.Equal(a.ACL, b.ACL) && bytes.Equal(a.Public, b.Public)
}

// refresh reloads the credential's permissions. It returns errRevoked if the credential is no longer valid.
func refresh(ctx context.Context, c *iam.Credential, keys Keyring) (err error) {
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

type (
	commitCheckKey struct{}
	authorizerKey  struct{}
)

// Guard calls RecordChecks, and returns a context for a request that writes. The Service calls reauthorize before it
// commits data, and before it repeats an operation whose object has changed.
func (j *Judge) Guard(ctx context.Context, reauthorize func(context.Context) error) context.Context {
	j.RecordChecks()
	return WithCommitCheck(context.WithValue(ctx, authorizerKey{}, j), reauthorize)
}

// WithCommitCheck returns a context for a request that writes. The Service calls check after it has stored the
// data, and commits the write only if check returns nil.
func WithCommitCheck(ctx context.Context, check func(context.Context) error) context.Context {
	return context.WithValue(ctx, commitCheckKey{}, check)
}

func checkCommit(ctx context.Context) error {
	if check, _ := ctx.Value(commitCheckKey{}).(func(context.Context) error); check != nil {
		return check(ctx)
	}
	return nil
}
