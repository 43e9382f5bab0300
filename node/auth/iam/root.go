package iam

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
)

// The root user has one access key in the settings, and may have more in the registry. The
// registry can disable the configured key, so that it is replaced without a restart.

// Root is the ID of the root user.
const Root = RootID

// RegisterRoot creates the row of the root user unless it exists. The rows of its keys need it.
func (s *Service) RegisterRoot(ctx context.Context) error {
	err := s.Registry.CreateUser(ctx, metadata.User{ID: Root, Name: "root", Created: time.Now()})
	if errors.Is(err, metadata.ErrUserExists) {
		return nil
	}
	return err
}

// Keys returns the access keys of the registry, and the one of this node's settings.
func (s *Service) Keys(ctx context.Context) ([]metadata.AccessKey, error) {
	keys, err := s.Registry.Keys(ctx)
	if err == nil && !slices.ContainsFunc(keys, func(k metadata.AccessKey) bool { return k.ID == s.RootKeyID }) {
		keys = append(keys, metadata.AccessKey{ID: s.RootKeyID, User: Root})
	}
	return keys, err
}

// KeysOf is like Keys for one user.
func (s *Service) KeysOf(ctx context.Context, user string) ([]metadata.AccessKey, error) {
	keys, err := s.Registry.KeysOf(ctx, user, math.MaxInt, func(metadata.AccessKey) bool { return true })
	if err != nil || user != Root || slices.ContainsFunc(keys, func(k metadata.AccessKey) bool { return k.ID == s.RootKeyID }) {
		return keys, err
	}
	configured, err := s.key(ctx, s.RootKeyID)
	if err == nil && configured.User == Root {
		keys = append(keys, configured)
	}
	return keys, err
}

// key returns one of Keys.
func (s *Service) key(ctx context.Context, id string) (metadata.AccessKey, error) {
	k, err := s.Registry.CurrentKey(ctx, id)
	if errors.Is(err, metadata.ErrKeyNotFound) && id == s.RootKeyID {
		return metadata.AccessKey{ID: id, User: Root}, nil
	}
	return k, err
}

// findKey returns an access key. If the key is about to end, it must not be the last one
// that lets the root user in. Two operators at once can still end the last two; the
// operator API takes no access key, so they can make another.
func (s *Service) findKey(ctx context.Context, id string, ends bool) (metadata.AccessKey, error) {
	k, err := s.key(ctx, id)
	if err != nil || !ends || !s.admitsRoot(k) {
		return k, err
	}
	isAnother := func(other metadata.AccessKey) bool { return other.ID != id && s.admitsRoot(other) }
	configured, err := s.key(ctx, s.RootKeyID)
	if err != nil || isAnother(configured) {
		return k, err
	}
	others, err := s.Registry.KeysOf(ctx, Root, 1, isAnother)
	if err == nil && len(others) == 0 {
		err = RefusedError(id + " is the last working key of " + Root + ` without a scope or an expiry; first create another with "partctl key create ` + Root + `"`)
	}
	return k, err
}

// admitsRoot reports whether this node lets the root user in by a key, without a scope or an expiry.
func (s *Service) admitsRoot(k metadata.AccessKey) bool {
	if k.User != Root || k.Disabled {
		return false
	}
	_, err := s.Ring.Open(k.ID, k.Sealed)
	return err == nil && len(k.Scope) == 0 && k.Expires.IsZero() || k.ID == s.RootKeyID
}

// setConfiguredKey disables or enables a key whose secret the registry does not have.
func (s *Service) setConfiguredKey(ctx context.Context, id string, disabled bool) (err error) {
	if !disabled {
		err = s.Registry.DeleteKey(ctx, id)
	} else {
		err = s.Registry.DisableRootKey(ctx, id, time.Now())
	}
	if errors.Is(err, metadata.ErrKeyNotFound) || errors.Is(err, metadata.ErrKeyExists) {
		return nil // it is so already
	}
	return err
}
