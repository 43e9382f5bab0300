package sealing

import (
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
)

// DataKey encrypts the payloads of one upload, or of one object that came in one piece.
type DataKey [32]byte

// dataKeyContext is what the keys that seal data keys are derived for, and part of the format.
const dataKeyContext = "partstore data key 1"

// SealDataKey seals the data key of an upload, under a key of its own: there are many data
// keys, and random nonces under one key would not last.
func (r Ring) SealDataKey(of layout.UploadID, key DataKey) ([]byte, error) {
	if len(r) == 0 {
		return nil, ErrNoKey
	}
	aead, err := r[0].derive(of)
	if err != nil {
		return nil, err
	}
	return r[0].seal(aead, key[:], nil), nil
}

// OpenDataKey returns the data key of an upload. That of another does not open. It wraps
// ErrNoKey if it was sealed with a key that is not in the ring.
func (r Ring) OpenDataKey(of layout.UploadID, sealed []byte) (key DataKey, err error) {
	k, err := r.find(sealed)
	if err != nil {
		return key, fmt.Errorf("data key of %s: %w", of, err)
	}
	aead, err := k.derive(of)
	if err != nil {
		return key, err
	}
	text, err := open(aead, sealed, nil)
	if err != nil || len(text) != len(key) {
		return key, fmt.Errorf("data key of %s: %w", of, errSealed)
	}
	return DataKey(text), nil
}

// ResealDataKey seals a data key with the first key of the ring, if another one did; fresh
// is nil if not.
func (r Ring) ResealDataKey(of layout.UploadID, sealed []byte) (fresh []byte, err error) {
	if r.SealedByFirst(sealed) {
		return nil, nil
	}
	key, err := r.OpenDataKey(of, sealed)
	if err != nil {
		return nil, err
	}
	return r.SealDataKey(of, key)
}

func (k sealingKey) derive(of layout.UploadID) (cipher.AEAD, error) {
	own, err := hkdf.Key(sha256.New, k.secret, of[:], dataKeyContext, keySize)
	if err != nil {
		return nil, err
	}
	return newAEAD(own)
}
