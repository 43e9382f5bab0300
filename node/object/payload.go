package object

import (
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/front"
)

// Payload is the body of a PUT.
type Payload struct {
	// Body yields the payload. Its errors wrap front.ErrIncompleteBody or
	// front.ErrBodyTooLarge where they apply. Reading it may make the server send
	// "100 Continue", so nothing reads it before the request is known to be
	// good; nor after the call that was given the Payload has returned.
	Body io.Reader
	// Sums tells the digests of what Body has yielded, where Body computes them anyway. Nil:
	// they are computed here.
	Sums func() digest.Sums
	// Size is the announced length in bytes, or -1 for chunked transfer coding.
	Size int64
	// MD5 and SHA256 are the digests the client promised, or nil.
	MD5    *metadata.ETag
	SHA256 *[sha256.Size]byte
	// Checksum is what is kept of the payload besides its MD5. Its Sum is there once Body
	// has been read. Nil: nothing.
	Checksum *metadata.Checksum
	// Key is the customer's key that the payload is to be encrypted with, or nil.
	Key *CustomerKey

	source erasure.Origin
}

// hash returns what computes the digests that are wanted of the payload.
func (p Payload) hash() digest.Hash {
	if p.Sums != nil {
		return digest.Known(p.Sums)
	}
	return digest.New(p.SHA256 != nil)
}

// judge reports in what a payload differs from what its client said of it.
func (p Payload) judge(size int64, sums digest.Sums) error {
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

// sum has a checksum of the payload kept, by an algorithm that is 0 if none is wanted. One
// that the client has sent must be by the same.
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

// DefaultChecksum computes and stores a checksum of the payload, unless the client sent one.
func (p *Payload) DefaultChecksum(by checksum.Algorithm) {
	if p.Checksum != nil {
		return
	}
	kept := &metadata.Checksum{Algorithm: by, Sum: by.New().Sum(nil)} // nobody reads an empty body to its end
	p.Checksum = kept
	p.Body = checksum.NewReader(p.Body, by, func(sum []byte) error {
		kept.Sum = sum
		return nil
	})
}
