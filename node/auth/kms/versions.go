package kms

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/transit"
)

// This file creates, encrypts and decrypts the secrets of key versions.

const (
	secretSize = 32
	// parallelVersions is how many versions a rotation encrypts at once. Each takes three calls to the key service,
	// so 1,000 versions take 5 seconds at 50 ms per call. It leaves half of the client's connections to requests.
	parallelVersions = 32
)

// HasService reports whether the node has a key service.
func (k *Keys) HasService() bool { return k.cfg.Transit != nil }

// secret decrypts the secret of a version.
func (k *Keys) secret(ctx context.Context, key *metadata.KMSKey, v *metadata.KMSKeyVersion) (secret []byte, err error) {
	if key.Transit != "" {
		secret, err = k.external.get(ctx, key, v)
	} else {
		var text string
		text, err = k.cfg.Ring.Open(sealedAs(v), v.Sealed)
		secret = []byte(text)
	}
	if err != nil {
		return nil, unavailable(key, err)
	}
	return secret, nil
}

// sealedAs is the name that binds a version's encrypted secret to the version. No access key ID has a NUL.
func sealedAs(v *metadata.KMSKeyVersion) string { return fmt.Sprintf("kms\x00%x", v.ID) }

// protect encrypts secret as key.Transit demands, and stores the result in v.
func (k *Keys) protect(ctx context.Context, key *metadata.KMSKey, v *metadata.KMSKeyVersion, secret []byte) (err error) {
	if key.Transit == "" {
		v.Sealed, err = k.cfg.Ring.Seal(sealedAs(v), string(secret))
	} else {
		v.Sealed, err = k.encryptExternally(ctx, key.Transit, secret)
	}
	if err != nil {
		return unavailable(key, err)
	}
	return nil
}

// encryptExternally also decrypts its result, because a policy that allows only encryption would lose data.
func (k *Keys) encryptExternally(ctx context.Context, transitKey string, secret []byte) ([]byte, error) {
	if k.cfg.Transit == nil {
		return nil, errNoService
	}
	name, err := transit.ParseKey(transitKey)
	if err != nil {
		return nil, err
	}
	sealed, err := k.cfg.Transit.Encrypt(ctx, name, secret)
	if err != nil {
		return nil, err
	}
	again, err := k.cfg.Transit.Decrypt(ctx, name, sealed)
	if err == nil && !bytes.Equal(again, secret) {
		err = errors.New("the key service did not decrypt what it had encrypted")
	}
	return sealed, err
}

// Rotated returns key with one more version, for the caller to store. Pass a key without versions to create one.
//
// It also encrypts the older versions again, with transitKey or, if that is empty, with the node's first
// key-encryption key. That can move a key into or out of the key service, and lets the operator retire old
// versions of the transit key.
func (k *Keys) Rotated(ctx context.Context, key metadata.KMSKey, transitKey string) (metadata.KMSKey, error) {
	rotated, err := k.reencrypted(ctx, key, transitKey)
	if err != nil {
		return key, err
	}
	v, secret := metadata.KMSKeyVersion{Created: k.cfg.Now()}, make([]byte, secretSize)
	_, _ = rand.Read(v.ID[:]) // never fails
	_, _ = rand.Read(secret)
	if err := k.protect(ctx, &rotated, &v, secret); err != nil {
		return key, err
	}
	rotated.Versions = append(rotated.Versions, v)
	return rotated, nil
}

func (k *Keys) reencrypted(ctx context.Context, key metadata.KMSKey, transitKey string) (metadata.KMSKey, error) {
	next := key
	next.Transit, next.Versions = transitKey, slices.Clone(key.Versions)
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(parallelVersions)
	for i := range key.Versions {
		calls.Go(func() error {
			if err := ctx.Err(); err != nil { // after a failure, start no further calls
				return err
			}
			secret, err := k.secret(ctx, &key, &key.Versions[i])
			if err != nil {
				return err
			}
			return k.protect(ctx, &next, &next.Versions[i], secret)
		})
	}
	if err := calls.Wait(); err != nil {
		return key, err
	}
	return next, nil
}

// Reseal encrypts the keys that are not in the key service with the node's first key-encryption key. It returns
// how many it changed, and the names of those that this node cannot decrypt.
func (k *Keys) Reseal(ctx context.Context) (changed int, lost []string, err error) {
	keys, err := k.cfg.Registry.KMSKeys(ctx)
	if err != nil {
		return 0, nil, err
	}
	stale := func(v metadata.KMSKeyVersion) bool { return !k.cfg.Ring.SealedByFirst(v.Sealed) }
	for _, key := range keys {
		if key.Transit != "" || !slices.ContainsFunc(key.Versions, stale) {
			continue
		}
		next, err := k.reencrypted(ctx, key, "")
		if ctx.Err() != nil {
			return changed, lost, ctx.Err()
		}
		if err != nil {
			lost = append(lost, key.Name)
			continue
		}
		if err := k.cfg.Registry.ChangeKMSKey(ctx, key, next); err != nil {
			return changed, lost, err
		}
		changed++
	}
	return changed, lost, nil
}
