package sealing

import (
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
)

// A Purpose separates the kinds of tokens: one that is sealed for a purpose does not open for
// another. Its text is part of the format.
type Purpose string

// The purposes of STS session tokens, and of the console's sessions, download tickets and single sign-on.
const (
	SessionToken      Purpose = "partstore session token 1"
	ConsoleSession    Purpose = "partstore console session 1"
	ConsoleTicket     Purpose = "partstore console ticket 1"
	ConsoleSignIn     Purpose = "partstore console sign-in 1"
	ConsoleRoleChoice Purpose = "partstore console role choice 1"
)

// DeriveRing returns a ring with one key that is derived from another secret. It is only for tokens:
// stored data must not depend on that secret.
func DeriveRing(secret string) (Ring, error) {
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "partstore derived token key 1", keySize)
	if err != nil {
		return nil, err
	}
	return ParseRing(base64.StdEncoding.EncodeToString(key))
}

// SealToken encrypts the content of a token, and authenticates binding with it. Each token has
// its own key, derived from its random ID, so the number of tokens is not limited by nonces.
func (r Ring) SealToken(p Purpose, id string, content, binding []byte) ([]byte, error) {
	if len(r) == 0 {
		return nil, ErrNoKey
	}
	aead, err := r[0].tokenKey(p, id)
	if err != nil {
		return nil, err
	}
	return r[0].seal(aead, content, binding), nil
}

// OpenToken returns the content of a token. The error wraps ErrNoKey if the token was sealed
// with a key that is not in the ring.
func (r Ring) OpenToken(p Purpose, id string, sealed, binding []byte) ([]byte, error) {
	k, err := r.find(sealed)
	if err != nil {
		return nil, err
	}
	aead, err := k.tokenKey(p, id)
	if err != nil {
		return nil, err
	}
	return open(aead, sealed, binding)
}

func (k sealingKey) tokenKey(p Purpose, id string) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, k.secret, []byte(id), string(p), keySize)
	if err != nil {
		return nil, err
	}
	return newAEAD(key)
}
