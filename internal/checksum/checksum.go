// Package checksum computes and encodes the checksums that S3 clients send, and combines the
// checksums of parts into the checksum of an object.
package checksum

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"hash"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"
)

// Algorithm is one of the checksums. The zero value is none of them.
type Algorithm uint8

// The algorithms. Their numbers may be stored, and must not change.
const (
	CRC32 Algorithm = iota + 1
	CRC32C
	CRC64NVME
	SHA1
	SHA256
	MD5
	SHA512
	XXHASH64
	XXHASH3
	XXHASH128
)

var algorithms = [...]struct {
	name string
	new  func() hash.Hash
	size int
}{
	CRC32:     {"CRC32", func() hash.Hash { return crc32.NewIEEE() }, crc32.Size},
	CRC32C:    {"CRC32C", func() hash.Hash { return crc32.New(castagnoli) }, crc32.Size},
	CRC64NVME: {"CRC64NVME", func() hash.Hash { return crc64nvme.New() }, crc64nvme.Size},
	SHA1:      {"SHA1", sha1.New, sha1.Size},
	SHA256:    {"SHA256", sha256.New, sha256.Size},
	MD5:       {"MD5", md5.New, md5.Size},
	SHA512:    {"SHA512", sha512.New, sha512.Size},
	XXHASH64:  {"XXHASH64", func() hash.Hash { return xxhash.New() }, 8},
	XXHASH3:   {"XXHASH3", func() hash.Hash { return xxh3.New() }, 8},
	XXHASH128: {"XXHASH128", func() hash.Hash { return xxh3.New128() }, 16},
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Parse returns the algorithm of a name in any case, such as "CRC32" or the end of
// "x-amz-checksum-crc32".
func Parse(name string) (Algorithm, bool) {
	for a := CRC32; a.Known(); a++ {
		if strings.EqualFold(name, a.String()) {
			return a, true
		}
	}
	return 0, false
}

// Known reports whether a is an algorithm of this package.
func (a Algorithm) Known() bool { return a > 0 && int(a) < len(algorithms) }

// String returns the name as S3 writes it, in upper case.
func (a Algorithm) String() string { return algorithms[a].name }

// New returns a hash whose Sum is what S3 encodes.
func (a Algorithm) New() hash.Hash { return algorithms[a].new() }

// Size is how many bytes a checksum has.
func (a Algorithm) Size() int { return algorithms[a].size }

// Decode reads a checksum in base64, which must be of the algorithm's size.
func (a Algorithm) Decode(text string) (sum []byte, ok bool) {
	sum, err := base64.StdEncoding.Strict().DecodeString(text)
	return sum, err == nil && len(sum) == algorithms[a].size
}

// Encode writes a checksum in base64.
func Encode(sum []byte) string { return base64.StdEncoding.EncodeToString(sum) }

// Part is what the checksum of an object is made of.
type Part struct {
	Sum  []byte
	Size int64
}

// Composite returns the checksum of the parts' checksums. S3 writes it with a minus
// sign and the number of parts behind it.
func (a Algorithm) Composite(parts []Part) []byte {
	h := a.New()
	for _, p := range parts {
		h.Write(p.Sum)
	}
	return h.Sum(nil)
}

// HasComposite reports whether S3 has composite checksums of the algorithm.
func (a Algorithm) HasComposite() bool {
	return slices.Contains([]Algorithm{CRC32, CRC32C, SHA1, SHA256, SHA512, MD5, XXHASH64, XXHASH3, XXHASH128}, a)
}
