// Package digest computes the MD5 of a payload and, optionally, its SHA-256. On amd64 with AVX2, concurrent uploads are
// hashed together, which takes less CPU time. DESIGN.md describes how.
package digest

import (
	"crypto/md5"
	"crypto/sha256"
	"hash"
	"sync"
)

// Sums are the digests of the same bytes.
type Sums struct {
	MD5    [md5.Size]byte
	SHA256 [sha256.Size]byte // zero if nobody wanted it
}

// Hash computes the digests of all bytes that were added.
type Hash interface {
	Add(p []byte)
	Sums() Sums
}

// New returns a Hash of the MD5, and of the SHA-256 if that is wanted.
func New(withSHA256 bool) Hash {
	if withSHA256 {
		return NewPieces()
	}
	return newMD5()
}

// Pieces is a Hash of bytes that come in pieces: its MD5 is of all of them, its SHA-256 of
// the last one.
type Pieces interface {
	Hash
	// Next begins a piece.
	Next()
}

// NewPieces returns Pieces, the first of which has begun.
func NewPieces() Pieces { return newPieces() }

// Known is the Hash of bytes whose digests somebody else computes.
type Known func() Sums

// Add implements Hash.
func (Known) Add([]byte) {}

// Sums implements Hash.
func (k Known) Sums() Sums { return k() }

// alone computes the MD5.
type alone struct{ md5 hash.Hash }

func (h alone) Add(p []byte) { h.md5.Write(p) }
func (h alone) Sums() Sums   { return Sums{MD5: [md5.Size]byte(h.md5.Sum(nil))} }

// apart computes each digest by itself, at the same time if there is a processor to spare.
type apart struct {
	md5    Hash
	sha256 hash.Hash
}

func newApart(ofMD5 Hash) apart { return apart{ofMD5, sha256.New()} }

func (h apart) Next() { h.sha256.Reset() }

func (h apart) Add(p []byte) {
	var other sync.WaitGroup
	other.Go(func() { h.sha256.Write(p) })
	h.md5.Add(p)
	other.Wait()
}

func (h apart) Sums() Sums {
	sums := h.md5.Sums()
	sums.SHA256 = [sha256.Size]byte(h.sha256.Sum(nil))
	return sums
}
