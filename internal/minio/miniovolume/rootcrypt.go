package miniovolume

import (
	"bytes"
	"crypto/sha256"
	"errors"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/internal/minio/miniocrypt"
)

const (
	maxDecryptedBytes = 32 << 20
	decryptedOverhead = 200 // bytes of a cache entry besides its text
)

// decryptedFiles has the results of decryptWithRoot. Each file has its own salt, and so costs one
// Argon2id. The cache belongs to the process, because a server opens its volume several times.
var decryptedFiles cache.Map[decryptionInput, decryption]

// decryptionInput has hashes, so a changed file or another password never matches an entry.
type decryptionInput struct{ password, data [sha256.Size]byte }

type decryption struct {
	plain []byte
	err   error
}

// decryptWithRoot decrypts a file that an old release encrypted with the root credentials.
func decryptWithRoot(keys Keys, data []byte) ([]byte, error) {
	password := keys.RootUser + ":" + keys.RootPassword
	input := decryptionInput{sha256.Sum256([]byte(password)), sha256.Sum256(data)}
	d, ok := decryptedFiles.Get(input)
	if !ok {
		if d.plain, d.err = miniocrypt.Decrypt(password, data); d.err == nil || errors.Is(d.err, miniocrypt.ErrWrongPassword) {
			d.plain = bytes.Clone(d.plain) // without spare capacity
			decryptedFiles.Put(input, d, len(d.plain)+decryptedOverhead, maxDecryptedBytes)
		}
	}
	return bytes.Clone(d.plain), d.err
}
