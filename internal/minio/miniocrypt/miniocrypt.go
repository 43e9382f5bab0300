// Package miniocrypt encrypts data with a password, in the format of MinIO's admin API bodies and of
// its older encrypted configuration.
//
// A message is a salt of 32 bytes, one byte that names the algorithms, a nonce of 8 bytes, and an
// encrypted stream of the sio-go library.
package miniocrypt

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/secure-io/sio-go"
	"golang.org/x/crypto/argon2"
)

// Memory is the number of bytes that one call of Encrypt or Decrypt allocates to derive its key.
const Memory = 64 << 20

const (
	saltSize   = 32
	nonceSize  = 8
	headerSize = saltSize + 1 + nonceSize
	keySize    = 32
	tagSize    = 16

	pbkdf2Rounds = 8192
)

// The values of the byte that names the algorithms.
const (
	argon2AES = iota
	argon2ChaCha20
	pbkdf2AES // written by FIPS builds
)

// Errors of Decrypt.
var (
	ErrFormat        = errors.New("the data is not in MinIO's encrypted format")
	ErrWrongPassword = errors.New("the data is damaged, or was encrypted with another password")
)

// Encrypt encrypts data with Argon2id and AES-256-GCM, which every client can read.
func Encrypt(password string, data []byte) ([]byte, error) {
	return encrypt(password, data, argon2AES)
}

func encrypt(password string, data []byte, algorithm byte) ([]byte, error) {
	header := make([]byte, headerSize)
	_, _ = rand.Read(header) // never fails
	header[saltSize] = algorithm
	stream, nonce, err := newStream(password, header)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	out.Write(header)
	w := stream.EncryptWriter(&out, nonce, nil)
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// Decrypt returns the data of a message. It returns nothing unless the whole message is authentic.
func Decrypt(password string, data []byte) ([]byte, error) {
	if len(data) < headerSize+tagSize {
		return nil, ErrFormat
	}
	stream, nonce, err := newStream(password, data[:headerSize])
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(stream.DecryptReader(bytes.NewReader(data[headerSize:]), nonce, nil))
	if err != nil {
		return nil, ErrWrongPassword
	}
	return plain, nil
}

// newStream derives the key for the header of a message.
func newStream(password string, header []byte) (_ *sio.Stream, nonce []byte, err error) {
	salt, algorithm := header[:saltSize], header[saltSize]
	var key []byte
	switch algorithm {
	case argon2AES, argon2ChaCha20:
		key = argon2.IDKey([]byte(password), salt, 1, Memory>>10, 4, keySize)
	case pbkdf2AES:
		if key, err = pbkdf2.Key(sha256.New, password, salt, pbkdf2Rounds, keySize); err != nil {
			return nil, nil, err
		}
	default:
		return nil, nil, fmt.Errorf("%w: unknown algorithm %d", ErrFormat, algorithm)
	}
	cipher := sio.AES_256_GCM
	if algorithm == argon2ChaCha20 {
		cipher = sio.ChaCha20Poly1305
	}
	stream, err := cipher.Stream(key)
	return stream, header[saltSize+1:], err
}
