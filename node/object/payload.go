package object

import (
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// Payload is the data of a write, together with what the client has declared about it.
type Payload struct {
	// Body returns the data. If the body ends early, its error wraps front.ErrIncompleteBody. If the body exceeds
	// its size limit, its error wraps front.ErrBodyTooLarge.
	//
	// The first read may make the server send "100 Continue", so the Service reads Body only after it has
	// validated the request. A method of the Service never reads Body after it has returned.
	Body io.Reader
	// Sums, if not nil, returns the digests of the bytes read from Body. Set it if Body already computes them, so
	// that the data is not hashed twice. If Sums is nil, the Service computes the digests.
	Sums func() digest.Sums
	// Size is the announced length in bytes, or -1 for chunked transfer coding.
	Size int64
	// MD5 and SHA256 are the digests that the client declared, or nil.
	MD5    *metadata.ETag
	SHA256 *[sha256.Size]byte
	// Checksum is an additional checksum to store with the data, or nil for none. Its Sum is only valid once Body
	// has been read to its end.
	Checksum *metadata.Checksum
	// Key is the SSE-C key to encrypt the data with, or nil.
	Key *CustomerKey

	source erasure.Origin
}

// hash returns a digest.Hash that provides the digests needed for the payload.
func (p Payload) hash() digest.Hash {
	if p.Sums != nil {
		return digest.Known(p.Sums)
	}
	return digest.New(p.SHA256 != nil)
}

// verify compares the actual size and digests of the payload with those that the client declared.
func (p Payload) verify(size int64, sums digest.Sums) error {
	switch {
	case p.Size >= 0 && size != p.Size:
		return fmt.Errorf("%w: %d of %d bytes", front.ErrIncompleteBody, size, p.Size)
	case p.MD5 != nil && sums.MD5 != *p.MD5:
		return ErrBadDigest
	case p.SHA256 != nil && sums.SHA256 != *p.SHA256:
		return ErrBadSHA256
	}
	return nil
}

// sum arranges for a checksum with the given algorithm to be stored with the data. It does nothing if the
// algorithm is 0. If the client has sent a checksum with another algorithm, it returns ErrOtherChecksum.
func (p *Payload) sum(by checksum.Algorithm) error {
	switch {
	case by == 0:
		return nil
	case p.Checksum != nil && p.Checksum.Algorithm != by:
		return ErrOtherChecksum
	}
	p.DefaultChecksum(by)
	return nil
}

// DefaultChecksum arranges for a checksum with the given algorithm to be computed while Body is read, and stored
// with the data. It does nothing if the payload already has a checksum.
func (p *Payload) DefaultChecksum(by checksum.Algorithm) {
	if p.Checksum != nil {
		return
	}
	kept := &metadata.Checksum{Algorithm: by, Sum: by.New().Sum(nil)} // start with the sum of no data, because an empty body is never read
	p.Checksum = kept
	p.Body = checksum.NewReader(p.Body, by, func(sum []byte) error {
		kept.Sum = sum
		return nil
	})
}
