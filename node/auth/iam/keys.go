package iam

import (
	"context"
	"crypto/rand"
	"errors"
	"sort"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
)

// CreateKey creates an access key without limits for a user, and returns it with its secret.
func (s *Service) CreateKey(ctx context.Context, user string) (k metadata.AccessKey, secret string, err error) {
	return s.AddKey(ctx, KeySpec{User: user})
}

// AddKey creates or imports an access key, and returns it with its secret.
func (s *Service) AddKey(ctx context.Context, spec KeySpec) (k metadata.AccessKey, secret string, err error) {
	if spec.User == "" && spec.Bucket != "" {
		if spec.User, err = s.KeyOwner(ctx, spec.Bucket); err != nil {
			return k, "", err
		}
		for _, bucket := range spec.MoreBuckets {
			if owner, err := s.KeyOwner(ctx, bucket); err != nil {
				return k, "", err
			} else if owner != spec.User {
				return k, "", invalid("the buckets %.100q and %.100q have different owners, or one does not exist yet; name the user who gets the key", spec.Bucket, bucket)
			}
		}
	}
	if k, secret, err = s.BuildKey(spec); err != nil {
		return k, "", err
	}
	if err := s.checkExpiry(k.Expires); err != nil {
		return k, "", err
	}
	if err := CheckVersion(k.Scope, s.Registry.Require); err != nil {
		return k, "", err
	}
	if k.User == Root {
		if err := s.RegisterRoot(ctx); err != nil {
			return k, "", err
		}
	}
	return k, secret, s.Registry.CreateKey(ctx, k)
}

func (s *Service) checkExpiry(expires time.Time) error {
	if expires.IsZero() {
		return nil
	}
	now, err := s.Now()
	if err == nil && !now.Before(expires) {
		err = invalid("the expiry %s is in the past: the cluster's time is %s", expires.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return err
}

// KeyOwner returns the user who gets a key for a bucket by default: the bucket's owner, or Root if
// the bucket does not exist yet.
func (s *Service) KeyOwner(ctx context.Context, bucket string) (userID string, err error) {
	b, err := s.Registry.Bucket(ctx, bucket)
	if errors.Is(err, metadata.ErrBucketNotFound) {
		return Root, nil
	}
	return b.Owner, err
}

// SetKey disables or enables an access key.
func (s *Service) SetKey(ctx context.Context, id string, disabled bool) error {
	key, err := s.findKey(ctx, id, disabled)
	if err == nil && disabled && id == s.RootKeyID {
		err = s.Registry.Require(metadata.Version5) // earlier programs would go on taking it
	}
	if err != nil {
		return err
	}
	if key.Configured() {
		return s.setConfiguredKey(ctx, id, disabled)
	}
	return s.changeKey(ctx, id, func(k *metadata.AccessKey) error {
		k.Disabled = disabled
		return nil
	})
}

// changeKey changes a key, however often somebody else changes it meanwhile.
func (s *Service) changeKey(ctx context.Context, id string, change func(*metadata.AccessKey) error) error {
	for {
		was, err := s.Registry.CurrentKey(ctx, id)
		if err != nil {
			return err
		}
		k := was
		if err := change(&k); err != nil {
			return err
		}
		if err := s.Registry.ChangeKey(ctx, was, k); !errors.Is(err, metadata.ErrKeyChanged) {
			return err
		}
	}
}

// DeleteKey deletes an access key.
func (s *Service) DeleteKey(ctx context.Context, id string) error {
	key, err := s.findKey(ctx, id, true)
	if err != nil {
		return err
	}
	if key.Configured() || id == s.RootKeyID {
		return RefusedError(id + " is the root key in this node's settings, so it can only be disabled")
	}
	return s.Registry.DeleteKey(ctx, id)
}

// ResealKeys encrypts with the first key-encryption key every secret that uses another one,
// and returns their number.
func (s *Service) ResealKeys(ctx context.Context) (n int, err error) {
	keys, err := s.Registry.Keys(ctx)
	if err != nil {
		return 0, err
	}
	for _, k := range keys {
		if k.Configured() || s.Ring.SealedByFirst(k.Sealed) {
			continue
		}
		err := s.changeKey(ctx, k.ID, func(k *metadata.AccessKey) error {
			secret, err := s.Ring.Open(k.ID, k.Sealed)
			if err == nil {
				k.Sealed, err = s.Ring.Seal(k.ID, secret)
			}
			return err
		})
		if errors.Is(err, metadata.ErrKeyNotFound) {
			continue // deleted meanwhile
		}
		if errors.Is(err, sealing.ErrNoKey) {
			err = RefusedError(err.Error())
		}
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// expiryWarning is how long before its expiry a key is reported.
const expiryWarning = 7 * 24 * time.Hour

// ExpiringKeys returns the working keys that expire within a week, earliest first. It does not wait
// for other nodes. The result must not be changed.
func (s *Service) ExpiringKeys() ([]metadata.KeyExpiry, error) {
	now, err := s.Now()
	if err != nil {
		return nil, err
	}
	all, err := s.Registry.LocalKeyExpiries()
	firstAfter := func(t time.Time) int {
		return sort.Search(len(all), func(i int) bool { return all[i].Expires.After(t) })
	}
	return all[firstAfter(now):firstAfter(now.Add(expiryWarning))], err
}
