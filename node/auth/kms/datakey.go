package kms

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// derivation is the HKDF info of the keys that encrypt data keys. It is part of the stored format.
const derivation = "partstore kms data key 1"

// Seal encrypts the data key of an upload with the newest version of the key that m names. It checks what Resolve
// checks.
func (k *Keys) Seal(ctx context.Context, m sse.Mode, of layout.UploadID, dataKey sealing.DataKey) ([]byte, error) {
	if err := m.Validate(); err != nil {
		return nil, fmt.Errorf("%w: %w", metadata.ErrInvalid, err)
	}
	m, key, err := k.resolve(ctx, m)
	if err != nil {
		return nil, err
	}
	newest := &key.Versions[len(key.Versions)-1]
	aead, err := k.derive(ctx, key, newest, of)
	if err != nil {
		return nil, err
	}
	header := sse.DataKeyHeader{Mode: m, Version: newest.ID}.Encode()
	return slices.Concat(header, aead.Seal(nil, nil, dataKey[:], header)), nil
}

// Open decrypts a result of Seal. It fails with ErrDenied, ErrUnavailable, metadata.ErrKMSKeyDisabled, or
// metadata.ErrKMSKeyNotFound if the key was deleted.
func (k *Keys) Open(ctx context.Context, of layout.UploadID, stored []byte) (dataKey sealing.DataKey, err error) {
	h, encrypted, ok := sse.SplitDataKey(stored)
	if !ok {
		return dataKey, fmt.Errorf("data key of %s is not for SSE-KMS", of)
	}
	key, err := k.find(ctx, h, metadata.ReadRecent)
	if err != nil { // another node may just have rotated, granted or enabled the key
		key, err = k.find(ctx, h, metadata.ReadCurrent)
	}
	if err != nil {
		return dataKey, err
	}
	aead, err := k.derive(ctx, key, key.Version(h.Version), of)
	if err != nil {
		return dataKey, err
	}
	return openWith(aead, of, stored, encrypted)
}

// OpenOffline is Open for the keys in a backup, given by name. Whoever has the backup has their secrets, so it ignores
// grants and whether a key is disabled.
func OpenOffline(ring sealing.Ring, keys map[string]*metadata.KMSKey, of layout.UploadID, stored []byte) (sealing.DataKey, error) {
	h, encrypted, _ := sse.SplitDataKey(stored)
	key := keys[h.KeyName()]
	switch {
	case key == nil || key.Version(h.Version) == nil:
		return sealing.DataKey{}, fmt.Errorf("its KMS key %q was deleted", h.KeyName())
	case key.Transit != "":
		return sealing.DataKey{}, fmt.Errorf("its KMS key %q is in Vault or OpenBao", key.Name)
	}
	aead, err := New(Config{Ring: ring}).derive(context.Background(), key, key.Version(h.Version), of)
	if err != nil {
		return sealing.DataKey{}, err
	}
	return openWith(aead, of, stored, encrypted)
}

// openWith decrypts a stored data key, which ends with encrypted.
func openWith(aead cipher.AEAD, of layout.UploadID, stored, encrypted []byte) (dataKey sealing.DataKey, _ error) {
	plain, err := aead.Open(nil, nil, encrypted, stored[:len(stored)-len(encrypted)])
	if err != nil || len(plain) != len(dataKey) {
		return dataKey, fmt.Errorf("data key of %s is malformed or was tampered with", of)
	}
	return sealing.DataKey(plain), nil
}

// Lost reports whether the key version in h was deleted, so that its data can never be decrypted again. A new key
// of the same name does not change that. Lost does not call the key service.
func (k *Keys) Lost(ctx context.Context, h sse.DataKeyHeader) (bool, error) {
	ctx = WithUser(ctx, metadata.RootUser)
	_, err := k.find(ctx, h, metadata.ReadCurrent)
	switch {
	case errors.Is(err, metadata.ErrKMSKeyNotFound):
		return true, nil
	case errors.Is(err, metadata.ErrKMSKeyDisabled):
		return false, nil
	}
	return false, err
}

// find returns the key that has the version in h, if the user can use it.
func (k *Keys) find(ctx context.Context, h sse.DataKeyHeader, f metadata.Freshness) (*metadata.KMSKey, error) {
	key, err := k.cfg.Registry.KMSKey(ctx, h.KeyName(), f)
	if err != nil {
		return nil, err
	}
	if key.Version(h.Version) == nil { // a later key with the same name
		return nil, metadata.ErrKMSKeyNotFound
	}
	return key, usable(ctx, key)
}

// derive returns the cipher for the data key of one upload. Each upload gets its own, because one version
// encrypts too many data keys for random nonces.
func (k *Keys) derive(ctx context.Context, key *metadata.KMSKey, v *metadata.KMSKeyVersion, of layout.UploadID) (cipher.AEAD, error) {
	secret, err := k.secret(ctx, key, v)
	if err != nil {
		return nil, err
	}
	derived, err := hkdf.Key(sha256.New, secret, of[:], derivation, secretSize)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
