package sealing

import "encoding/hex"

// This file reads and writes the unencrypted beginning of a secret that a Ring has encrypted. The header
// names the key-encryption key, so code that has no keys can tell which ones a registry needs.
//
// docs/design/formats.md describes the whole format.

const (
	headerVersion = 1

	// HeaderSize is the length of a header in bytes: the version, and then the key ID.
	HeaderSize = 1 + len(KeyID{})
)

// KeyID identifies a key-encryption key by the first bytes of its SHA-256.
type KeyID [8]byte

func (id KeyID) String() string { return hex.EncodeToString(id[:]) }

// encodeHeader returns the header of a secret that the given key encrypts.
func encodeHeader(id KeyID) []byte { return append([]byte{headerVersion}, id[:]...) }

// KeyOf returns the key that encrypted a secret. ok is false for any other input, such as an SSE-KMS data key.
func KeyOf(encrypted []byte) (id KeyID, ok bool) {
	if len(encrypted) < HeaderSize || encrypted[0] != headerVersion {
		return id, false
	}
	return KeyID(encrypted[1:]), true
}
