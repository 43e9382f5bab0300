package miniovolume

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/minio/sio"
	"golang.org/x/crypto/chacha20"
	"golang.org/x/crypto/chacha20poly1305"
)

const keySize = 32

// staticKey is the only key of MinIO's built-in KMS.
type staticKey struct {
	name   string
	secret []byte
}

// parseStaticKey parses NAME:BASE64 or NAME:HEX. It returns nil for an empty text.
func parseStaticKey(text string) (*staticKey, error) {
	if text = strings.TrimSpace(text); text == "" {
		return nil, nil
	}
	name, encoded, _ := strings.Cut(text, ":")
	for _, decode := range []func(string) ([]byte, error){base64.StdEncoding.DecodeString, hex.DecodeString} {
		if secret, err := decode(encoded); err == nil && len(secret) == keySize {
			return &staticKey{name, secret}, nil
		}
	}
	return nil, fmt.Errorf("%w: the KMS key must be a name, a colon, and 32 bytes in base64 or hexadecimal", ErrKey)
}

// wrappedKey is a data key that a KMS has encrypted.
type wrappedKey struct {
	AEAD             string
	ID               string // only KES sets it
	IV, Nonce, Bytes []byte
}

const (
	aeadAES    = "AES-256-GCM-HMAC-SHA-256"
	aeadChaCha = "ChaCha20Poly1305"
	ivSize     = 16
	nonceSize  = 12
	tagSize    = 16
)

// unwrap decrypts a data key that the KMS key with this name has encrypted. The receiver may be nil.
// The error has ReasonKey or ReasonKES.
func (k *staticKey) unwrap(name string, wrapped []byte, context map[string]string) ([]byte, error) {
	var w wrappedKey
	oldest := len(wrapped) == keySize+dareOverhead
	if len(wrapped) == keySize+tagSize+ivSize+nonceSize {
		w = wrappedKey{AEAD: aeadAES, Bytes: wrapped[:keySize+tagSize], IV: wrapped[keySize+tagSize:][:ivSize], Nonce: wrapped[len(wrapped)-nonceSize:]}
	} else if !oldest && json.Unmarshal(wrapped, &w) != nil {
		return nil, failure(ReasonKES, "it is encrypted with the key %.80q of KES or another external KMS", name)
	}
	if k != nil {
		for _, escape := range []func(string) string{escapeContext, func(s string) string { return s }} { // old releases escaped nothing
			key, err := w.open(k.secret, encodeContext(context, escape))
			if oldest {
				key, err = decryptDARE(derive(k.secret, name, string(encodeContext(context, escape))), wrapped)
			}
			if err == nil && len(key) == keySize {
				return key, nil
			}
		}
	}
	switch {
	case w.ID != "":
		return nil, failure(ReasonKES, "it is encrypted with the key %.80q of KES", name)
	case k == nil:
		return nil, failure(ReasonKey, "it is encrypted with the KMS key %.80q; set MINIO_KMS_SECRET_KEY as it was for MinIO (keys in KES are not supported)", name)
	case k.name != name:
		return nil, failure(ReasonKey, "it is encrypted with the KMS key %.80q, but MINIO_KMS_SECRET_KEY has the key %.80q (keys in KES are not supported)", name, k.name)
	}
	return nil, failure(ReasonKey, "the KMS key %.80q does not decrypt it; set MINIO_KMS_SECRET_KEY as it was for MinIO", name)
}

func (w wrappedKey) open(secret, context []byte) ([]byte, error) {
	if len(w.IV) != ivSize || len(w.Nonce) != nonceSize {
		return nil, errors.New("invalid IV or nonce")
	}
	aead, err := w.cipher(secret)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, w.Nonce, w.Bytes, context)
}

func (w wrappedKey) cipher(secret []byte) (cipher.AEAD, error) {
	switch w.AEAD {
	case aeadAES:
		block, err := aes.NewCipher(derive(secret, string(w.IV)))
		if err != nil {
			return nil, err
		}
		return cipher.NewGCM(block)
	case aeadChaCha:
		key, err := chacha20.HChaCha20(secret, w.IV)
		if err != nil {
			return nil, err
		}
		return chacha20poly1305.New(key)
	}
	return nil, errors.ErrUnsupported
}

// encodeContext returns the JSON object, with sorted names, that a data key is bound to.
func encodeContext(context map[string]string, escape func(string) string) []byte {
	var members []string
	for _, name := range slices.Sorted(maps.Keys(context)) {
		members = append(members, `"`+escape(name)+`":"`+escape(context[name])+`"`)
	}
	return []byte("{" + strings.Join(members, ",") + "}")
}

// escapeContext escapes like encoding/json before Go 1.22, which had no \b and \f.
func escapeContext(s string) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteString(`\` + string(r))
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		case r < ' ' || strings.ContainsRune("<>&\u2028\u2029", r):
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// derive returns the HMAC-SHA256 of the concatenated inputs.
func derive(key []byte, inputs ...string) []byte {
	h := hmac.New(sha256.New, key)
	for _, input := range inputs {
		h.Write([]byte(input))
	}
	return h.Sum(nil)
}

// decryptDARE decrypts a short message.
func decryptDARE(key, data []byte) ([]byte, error) {
	var plain bytes.Buffer
	if _, err := sio.Decrypt(&plain, bytes.NewReader(data), sio.Config{Key: key}); err != nil {
		return nil, err
	}
	return plain.Bytes(), nil
}
