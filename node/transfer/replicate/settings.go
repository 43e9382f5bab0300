package replicate

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/target"
)

// SettingsRegistry is what Settings needs of the registry.
type SettingsRegistry interface {
	Require(metadata.Version) error
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	ChangeNumber(ctx context.Context, bucket string) (uint64, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	Subscribe(ctx context.Context, bucket string, kind metadata.ConsumerKind, document []byte, subs []metadata.Subscription) error
}

// Grants finds the targets that a user may use. *target.Directory implements it.
type Grants interface {
	Granted(ctx context.Context, name, user string) (metadata.Target, error)
}

// Settings stores the replication settings of buckets for both APIs. With a nil *Settings, Put is refused.
type Settings struct {
	Registry SettingsRegistry
	Targets  Grants
}

// Caller is the user who puts a setting, and has the permission for that.
type Caller struct {
	Subject policy.Subject
	Judge   *object.Judge
	Bucket  metadata.BucketPermissions
}

// Put validates and stores a bucket's setting, and starts replication.
func (s *Settings) Put(ctx context.Context, by Caller, c Config) error {
	if err := c.check(); err != nil {
		return err
	}
	if s == nil {
		return unknownTarget(c.Rules[0].Target)
	}
	if err := s.Registry.Require(metadata.Version7); err != nil {
		return object.Refuse(metadata.ErrNotYet, "Replication needs a finished upgrade. Upgrade every node; see partctl upgrade status.")
	}
	if slices.ContainsFunc(c.Rules, func(r Rule) bool { return r.KMSObjects.On() || r.KMSKeyID != "" }) && s.Registry.Require(metadata.Version9) != nil {
		return object.Refuse(metadata.ErrNotYet, "SseKmsEncryptedObjects and ReplicaKmsKeyID need a finished upgrade. Upgrade every node; see partctl upgrade status.")
	}
	b, err := s.Registry.Bucket(ctx, by.Bucket.Name)
	if err != nil {
		return err
	}
	if !b.Created.Equal(by.Bucket.Created) { // the caller was authorized for a bucket that has been deleted
		return metadata.ErrBucketNotFound
	}
	if err := s.authorize(ctx, by, c); err != nil {
		return err
	}
	stored, err := s.Registry.Setting(ctx, b.Name, metadata.SettingReplication)
	if err != nil {
		return err
	}
	before, _, err := Decode(stored)
	if err != nil {
		return err
	}
	now, err := s.Registry.ChangeNumber(ctx, b.Name)
	if err != nil {
		return err
	}
	c.setSince(before, now)
	c.nameRules()
	if c.SetBy = ""; by.Subject.Grantee() != b.Owner && s.Registry.Require(metadata.Version8) == nil {
		c.SetBy = by.Subject.Grantee()
	}
	document, err := c.encode()
	if err != nil {
		return err
	}
	subs, err := c.subscriptions()
	if err != nil {
		return err
	}
	return s.Registry.Subscribe(ctx, b.Name, metadata.ConsumerReplication, document, subs)
}

// Stored validates the rules as Put does, except for their targets, and returns the document and the
// subscriptions that replace the document was. now is the bucket's change number. If the rules are
// those of was, so is the document.
func (c Config) Stored(was []byte, now uint64) (document []byte, subs []metadata.Subscription, err error) {
	if err := c.check(); err != nil {
		return nil, nil, err
	}
	before, _, err := Decode(was)
	if err != nil {
		return nil, nil, err
	}
	given := c.Rules
	c.Rules = slices.Clone(given)
	c.nameRules()
	for i := range min(len(c.Rules), len(before.Rules)) {
		c.Rules[i].Since = before.Rules[i].Since
	}
	if document, err = c.encode(); err == nil && !bytes.Equal(document, was) {
		c.Rules = slices.Clone(given)
		c.setSince(before, now)
		c.nameRules()
		document, err = c.encode()
	}
	if err == nil {
		subs, err = c.subscriptions()
	}
	return document, subs, err
}

// authorize checks that a setting gives the caller nothing new. Replication runs with the rights
// of the bucket's owner, so the caller must also be granted each target, and be allowed to read
// every object that a rule exports.
func (s *Settings) authorize(ctx context.Context, by Caller, c Config) error {
	if by.Subject.User == "" {
		return object.ErrDenied
	}
	buckets, readable := map[string]string{}, map[string]bool{}
	for _, r := range c.Rules {
		if buckets[r.Target] == "" {
			for _, user := range []string{by.Bucket.Owner, by.Subject.Grantee()} {
				t, err := s.Targets.Granted(ctx, r.Target, user)
				if errors.Is(err, target.ErrUnknown) || err == nil && (t.Type != metadata.TargetS3 || t.Bucket == "") {
					return unknownTarget(r.Target)
				} else if err != nil {
					return err
				}
				buckets[r.Target] = t.Bucket
			}
		}
		if r.Bucket != "" && r.Bucket != buckets[r.Target] {
			return object.Refuse(ErrInvalid, "Target %q writes to the bucket %q, not to %.64q", r.Target, buckets[r.Target], r.Bucket)
		}
		if r.Status.On() && !readable[r.Prefix] {
			if err := by.mayRead(r.Prefix); err != nil {
				return err
			}
			readable[r.Prefix] = true
		}
	}
	return nil
}

func (by Caller) mayRead(prefix string) error {
	if b := &by.Bucket; by.Subject.User == b.Owner && len(b.Policy) > 0 && b.Policy[0] != metadata.PolicyForm {
		b.Policy = nil // only a current S3 policy can keep the owner from a setting
	}
	need, actions := policy.GetObject.Need(), "s3:GetObject"
	err := by.Judge.CheckPrefix(by.Subject, need, by.Bucket, prefix)
	if err == nil && by.Bucket.Versioning != metadata.Unversioned {
		actions = "s3:GetObjectVersion"
		err = by.Judge.CheckPrefix(by.Subject, need.ForVersion(metadata.NullVersion), by.Bucket, prefix)
	}
	if errors.Is(err, object.ErrDenied) {
		return object.Refuse(object.ErrDenied, "To replicate the prefix %.64q, you need %s for every object that has it", prefix, actions)
	}
	return err
}

func unknownTarget(name string) error {
	return object.Refuse(ErrInvalid, "The destination %.64q is not an s3 target that you and the bucket owner may use. An operator can add one with partctl target add.", name)
}
