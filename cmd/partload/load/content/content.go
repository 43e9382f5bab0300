// Package content generates payloads from seeds and verifies them. The bytes for a seed must never
// change, because ledgers identify payloads by their seed.
package content

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"iter"
	"math/rand/v2"
	"strconv"
	"sync"
)

// Content is a payload generated from a seed. Any byte can be computed from its offset. Each page is a slice of a
// shared random buffer, at a position derived from the seed and the page number, so generating or comparing content is
// as cheap as copying memory.
type Content struct {
	Seed Seed  `json:"seed,omitempty"`
	Size int64 `json:"size,omitempty"`
	sums *sums // cached checksums; set only by Recurring
}

// Seed is written in hex, since many readers of JSON round large numbers.
type Seed uint64

// MarshalText implements encoding.TextMarshaler.
func (s Seed) MarshalText() ([]byte, error) { return strconv.AppendUint(nil, uint64(s), 16), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Seed) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*s = Seed(n)
	return err
}

const (
	pageSize     = 4 << 10
	materialSize = 256 << 10 // fits in the CPU cache; two pages are equal with a probability of 1/materialSize
)

// material is the random buffer from which pages are sliced.
var material = sync.OnceValue(func() []byte {
	b := make([]byte, materialSize+pageSize)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b) // never fails
	return b
})

// pages yields n bytes of the content, starting at offset, in pieces.
func (c Content) pages(offset, n int64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for n > 0 {
			at := mix(uint64(c.Seed)+uint64(offset/pageSize)*0x9e3779b97f4a7c15) % materialSize
			page := material()[at:][:pageSize][offset%pageSize:]
			page = page[:min(n, int64(len(page)))]
			if !yield(page) {
				return
			}
			offset, n = offset+int64(len(page)), n-int64(len(page))
		}
	}
}

// mix is the finaliser of the splitmix64 generator.
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Reader returns the whole content as a stream.
func (c Content) Reader() *io.SectionReader { return io.NewSectionReader(c, 0, c.Size) }

// ReadAt implements io.ReaderAt.
func (c Content) ReadAt(p []byte, offset int64) (n int, err error) {
	for page := range c.pages(offset, min(int64(len(p)), c.Size-offset)) {
		n += copy(p[n:], page)
	}
	if n < len(p) {
		err = io.EOF
	}
	return n, err
}

// Recurring returns content that will be sent repeatedly. It caches its checksums, so that signing requests does not
// take CPU time from the nodes.
func Recurring(seed uint64, size int64) Content { return Content{Seed(seed), size, new(sums)} }

// sums caches the SHA-256 of ranges of a payload, by offset and length.
type sums struct{ sync.Map }

// SHA256 returns the SHA-256 of n bytes starting at offset.
func (c Content) SHA256(offset, n int64) [sha256.Size]byte {
	piece := [...]int64{offset, n}
	if c.sums != nil {
		if sum, ok := c.sums.Load(piece); ok {
			return sum.([sha256.Size]byte)
		}
	}
	h := sha256.New()
	for page := range c.pages(offset, n) {
		h.Write(page)
	}
	sum := [sha256.Size]byte(h.Sum(nil))
	if c.sums != nil {
		c.sums.Store(piece, sum)
	}
	return sum
}

// MD5 returns the ETag of a part with this content.
func (c Content) MD5() string {
	sum := md5.New()
	for page := range c.pages(0, c.Size) {
		sum.Write(page)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Object is the content of an object: its parts, in order.
type Object []Content

// Size returns the object's size in bytes.
func (o Object) Size() (n int64) {
	for _, c := range o {
		n += c.Size
	}
	return n
}

// pages yields at most n bytes of the object, starting at offset, in pieces.
func (o Object) pages(offset, n int64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, c := range o {
			here := min(n, max(0, c.Size-offset))
			for page := range c.pages(offset, here) {
				if !yield(page) {
					return
				}
			}
			offset, n = max(0, offset-c.Size), n-here
		}
	}
}
