package s3

import (
	"bytes"
	"context"
	"crypto/sha256"
	"hash"
	"io"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
)

// maxPendingDocument is the largest document that any operation accepts.
const maxPendingDocument = maxCompleteBody

// pendingBody is the body of a request whose signature covers the body's SHA-256 without
// stating it. Until the body ends, the caller is only who the request claims to be:
//
//   - An upload streams to the drives, and fails on the last read if the signature is wrong.
//     Nothing is committed before that read.
//   - Every other operation starts after the whole body is in memory and verified.
//   - No error is reported before the signature is known to be right.
//   - Memory is charged to the client's address, not to the user.
type pendingBody struct {
	from      io.Reader
	signature *signature.Pending
	hash      hash.Hash
	end       error // io.EOF once the signature is verified; nil while there is more to read
}

// Read implements io.Reader.
func (p *pendingBody) Read(b []byte) (int, error) {
	if p.end != nil {
		return 0, p.end
	}
	n, err := p.from.Read(b)
	p.hash.Write(b[:n])
	if err == io.EOF {
		if refusal := p.signature.Verify([sha256.Size]byte(p.hash.Sum(nil))); refusal != nil {
			n, err = 0, refusal
		}
	}
	p.end = err
	return n, err
}

// deferSignature arranges for a signature to be verified when the body ends. MaxPutSize does not
// apply: a caller who is not authenticated yet must not store more than one part.
func (c *call) deferSignature(s *signature.Pending) error {
	if c.body.Announced() > metadata.MaxPartSize {
		return front.ErrBodyTooLarge
	}
	c.body.pending = &pendingBody{from: &bounded{c.body.Body, metadata.MaxPartSize}, signature: s, hash: sha256.New()}
	c.body.source = c.body.pending
	return nil
}

// verifyDocument verifies a pending signature before any operation but an upload.
func (c *call) verifyDocument(ctx context.Context) error {
	if c.body.pending == nil || c.route.op == "PutObject" || c.route.op == "UploadPart" {
		return nil
	}
	text, err := c.body.Unwrapped(c.body.pending, maxPendingDocument)
	c.body.source = bytes.NewReader(text)
	if err != nil {
		return documentError(err, maxPendingDocument)
	}
	return c.reauthorize(ctx)
}

// verifyBeforeError returns err only if the request's signature is right. Otherwise anyone
// who knows an access key ID could learn from errors what exists and what the key may do.
func (c *call) verifyBeforeError(err error) error {
	if err == nil || c.body.pending == nil {
		return err
	}
	if _, refusal := io.Copy(io.Discard, c.body.pending); refusal != nil {
		c.caller = nil
		c.w.Header().Del("X-Amz-Bucket-Region")
		return refusal
	}
	return err
}
