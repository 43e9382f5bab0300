package volumetest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/minio/sio"
	stream "github.com/secure-io/sio-go"
	"golang.org/x/crypto/chacha20"
	"golang.org/x/crypto/chacha20poly1305"
)

// KeyWrapper is a format in which MinIO's built-in KMS has encrypted data keys.
type KeyWrapper int

// The formats, from the newest to the oldest.
const (
	WrapBinary KeyWrapper = iota
	WrapJSON
	WrapJSONChaCha
	WrapDARE
)

// encryptVersion adds the encryption metadata, and returns the object key, or nil without encryption.
func (w *Writer) encryptVersion(bucket, key string, v *version) []byte {
	if !v.Encrypt && !v.SSEKMS && !v.SSEC && !v.KES {
		return nil
	}
	const prefix, algorithm = internal + "Server-Side-Encryption-", "DAREv2-HMAC-SHA256"
	set := func(name string, value []byte) { v.system[prefix+name] = base64.StdEncoding.EncodeToString(value) }
	name, dataKey, objectKey, iv := path.Join(bucket, key), random(32), random(32), random(32)
	domain, entry := "SSE-S3", "S3-Sealed-Key"
	switch {
	case v.SSEC:
		domain, entry = "SSE-C", "Sealed-Key"
	case v.KES:
		v.system[prefix+"S3-Kms-Key-Id"] = "kes-key"
		set("S3-Kms-Sealed-Key", w.json(fields{"aead": "AES-256-GCM-HMAC-SHA-256", "id": "0123", "iv": random(16), "nonce": random(12), "bytes": random(48)}))
	default:
		if v.SSEKMS {
			domain, entry = "SSE-KMS", "Kms-Sealed-Key"
		}
		keyName, wrapped := w.wrap(dataKey, bucket, name)
		v.system[prefix+"S3-Kms-Key-Id"] = keyName
		set("S3-Kms-Sealed-Key", wrapped)
	}
	v.system[prefix+"Seal-Algorithm"] = algorithm
	set("Iv", iv)
	set(entry, w.dare(mac(dataKey, string(iv)+domain+algorithm+name), objectKey))
	if v.Parts != nil {
		v.system[internal+"Encrypted-Multipart"] = ""
	} else {
		v.user["etag"] = hex.EncodeToString(w.dare(mac(objectKey, "SSE-etag"), w.unhex(v.ETag())))
	}
	return objectKey
}

// wrap encrypts a data key with the KMS key, and returns that key's name too.
func (w *Writer) wrap(dataKey []byte, bucket, name string) (keyName string, wrapped []byte) {
	keyName, encoded, _ := strings.Cut(w.options.KMSKey, ":")
	secret, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(secret) != 32 {
		w.t.Fatal("encryption needs a valid Options.KMSKey")
	}
	context, iv, nonce := w.json(fields{bucket: name}), random(16), random(12)
	if w.options.KeyWrap == WrapDARE {
		return keyName, w.dare(mac(secret, keyName+string(context)), dataKey)
	}
	block, err := aes.NewCipher(mac(secret, string(iv)))
	w.check(err)
	aead, err := cipher.NewGCM(block)
	w.check(err)
	algorithm := "AES-256-GCM-HMAC-SHA-256"
	if w.options.KeyWrap == WrapJSONChaCha {
		key, err := chacha20.HChaCha20(secret, iv)
		w.check(err)
		aead, err = chacha20poly1305.New(key)
		w.check(err)
		algorithm = "ChaCha20Poly1305"
	}
	ciphertext := aead.Seal(nil, nonce, dataKey, context)
	if w.options.KeyWrap == WrapBinary {
		return keyName, slices.Concat(ciphertext, iv, nonce)
	}
	return keyName, w.json(fields{"aead": algorithm, "iv": iv, "nonce": nonce, "bytes": ciphertext})
}

func (w *Writer) encryptConfig(key string, data []byte) (header, ciphertext []byte) {
	dataKey := random(32)
	keyName, wrapped := w.wrap(dataKey, system, system+"/"+key)
	s, err := stream.AES_256_GCM.Stream(dataKey)
	w.check(err)
	nonce := random(s.NonceSize())
	ciphertext, err = io.ReadAll(s.EncryptReader(bytes.NewReader(data), nonce, nil))
	w.check(err)
	return w.json(fields{"keyid": keyName, "kmskey": wrapped, "algorithm": "AES-256-GCM", "nonce": nonce}), ciphertext
}

func (w *Writer) dare(key, data []byte) []byte {
	if len(data) == 0 {
		return nil
	}
	var out bytes.Buffer
	_, err := sio.Encrypt(&out, bytes.NewReader(data), sio.Config{Key: key})
	w.check(err)
	return out.Bytes()
}

func (w *Writer) json(value fields) []byte {
	data, err := json.Marshal(value)
	w.check(err)
	return data
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

func random(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.Read(data) // it never fails
	return data
}
