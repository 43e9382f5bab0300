// Package sealing encrypts the secrets that the registry stores. Its rows, logs, snapshots and
// backups do not reveal them without a key-encryption key from the nodes' settings.
package sealing

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// A Ring holds the key-encryption keys of a node. The first key encrypts, and all keys decrypt. To rotate keys,
// put a new key in front and re-encrypt everything.
type Ring []sealingKey

type sealingKey struct {
	id     KeyID
	secret []byte
	aead   cipher.AEAD
}

const keySize = 32

var (
	// ErrNoKey reports a key that is not in the ring.
	ErrNoKey = errors.New("key-encryption key not available")

	errSealed = errors.New("encrypted key is malformed or was tampered with")
)

// ParseRing reads the base64 forms of sealing keys, separated by commas or white space.
func ParseRing(text string) (ring Ring, err error) {
	for _, word := range SplitKeys(text) {
		raw, err := base64.StdEncoding.DecodeString(word)
		if err != nil || len(raw) != keySize {
			return nil, fmt.Errorf("sealing key %d must be %d bytes, encoded in base64", len(ring)+1, keySize)
		}
		aead, err := newAEAD(raw)
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(raw)
		ring = append(ring, sealingKey{KeyID(sum[:]), raw, aead})
	}
	return ring, nil
}

// SplitKeys returns the entries of a list of keys, valid or not.
func SplitKeys(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(", \t\r\n", r) })
}

func newAEAD(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// Seal seals the secret of an access key.
func (r Ring) Seal(accessKeyID, secret string) ([]byte, error) {
	if len(r) == 0 {
		return nil, ErrNoKey
	}
	return r[0].seal(r[0].aead, []byte(secret), []byte(accessKeyID)), nil
}

// Open returns the secret of an access key. It wraps ErrNoKey if it was sealed with a key
// that is not in the ring.
func (r Ring) Open(accessKeyID string, sealed []byte) (string, error) {
	k, err := r.find(sealed)
	if err != nil {
		return "", fmt.Errorf("access key %s: %w", accessKeyID, err)
	}
	secret, err := open(k.aead, sealed, []byte(accessKeyID))
	return string(secret), err
}

// SealedByFirst reports whether the first key of the ring sealed something.
func (r Ring) SealedByFirst(sealed []byte) bool {
	id, ok := KeyOf(sealed)
	return ok && len(r) > 0 && id == r[0].id
}

// First names the key that seals, as what it sealed does; "" if there is none.
func (r Ring) First() string {
	if len(r) == 0 {
		return ""
	}
	return r[0].id.String()
}

// Missing returns the ID of the key that sealed something if the ring lacks it, and else "".
func (r Ring) Missing(sealed []byte) string {
	if _, err := r.find(sealed); !errors.Is(err, ErrNoKey) {
		return ""
	}
	id, _ := KeyOf(sealed) // find has checked the header
	return id.String()
}

// find returns the key that sealed something.
func (r Ring) find(sealed []byte) (sealingKey, error) {
	id, ok := KeyOf(sealed)
	if !ok {
		return sealingKey{}, errSealed
	}
	for _, k := range r {
		if id == k.id {
			return k, nil
		}
	}
	return sealingKey{}, fmt.Errorf("%w: encrypted with key %s, which is not in sealing_keys on this node", ErrNoKey, id)
}

// seal also authenticates what lies beside the text.
func (k sealingKey) seal(aead cipher.AEAD, text, beside []byte) []byte {
	nonce := make([]byte, aead.NonceSize())
	_, _ = rand.Read(nonce) // never fails
	b := encodeHeader(k.id)
	return aead.Seal(append(b, nonce...), nonce, text, beside)
}

func open(aead cipher.AEAD, sealed, beside []byte) ([]byte, error) {
	rest := sealed[HeaderSize:]
	if len(rest) < aead.NonceSize() {
		return nil, errSealed
	}
	text, err := aead.Open(nil, rest[:aead.NonceSize()], rest[aead.NonceSize():], beside)
	if err != nil {
		return nil, errSealed
	}
	return text, nil
}
