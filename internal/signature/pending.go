package signature

import (
	"crypto/sha256"
	"encoding/hex"
)

// Pending is a version 4 signature of a request without x-amz-content-sha256. It covers
// the SHA-256 of the body, which is known only when the body has been read.
type Pending struct {
	request signable
	key     signingKey
	claim   claim
}

// withoutContentHash verifies what can be verified of such a request before its body.
func withoutContentHash(s signable, key signingKey, c claim) (Signed, error) {
	if err := s.checkToken(); err != nil {
		return Signed{}, err
	}
	p := &Pending{s, key, c}
	var err error
	switch {
	case p.covers(UnsignedPayload):
		err = p.request.verify(key, c)
	case s.r.ContentLength == 0:
		err = p.Verify(sha256.Sum256(nil))
	case p.covers(hexSum(sha256.Sum256(nil))):
		// Accepting this would let a captured request without a body store any bytes.
		err = refuse(SignatureDoesNotMatch, "The signature is for an empty body, but the request has one. "+
			"Send the header x-amz-content-sha256: UNSIGNED-PAYLOAD, or with curl use --data-binary instead of --upload-file.")
	default:
		// The caller may add headers before the body ends.
		p.request.r, p.request.buffer = s.r.Clone(s.r.Context()), nil
		return Signed{Pending: p}, nil
	}
	if err != nil {
		return Signed{}, err
	}
	return Signed{AccessKeyID: c.accessKeyID}, nil
}

// covers reports whether the signature was made with this payload hash.
func (p *Pending) covers(hash string) bool {
	p.request.hash = hash
	return p.request.signedBy(p.key, p.claim)
}

// Verify checks the signature, given the SHA-256 of the whole body. A refusal is an *Error.
func (p *Pending) Verify(body [sha256.Size]byte) error {
	p.request.hash = hexSum(body)
	return p.request.verify(p.key, p.claim)
}

func hexSum(sum [sha256.Size]byte) string { return hex.EncodeToString(sum[:]) }
