package signature

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const contentHeader = "X-Amz-Content-Sha256"

// The values of x-amz-content-sha256 other than a SHA-256 in hex.
const (
	UnsignedPayload       = "UNSIGNED-PAYLOAD"
	SignedChunks          = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	SignedChunksTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	UnsignedChunksTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// asymmetric signatures serve endpoints of several regions, which only AWS has.
const asymmetric = "AWS4-ECDSA-P256-SHA256"

var errAsymmetric = refuse(NotImplemented, "Asymmetric signatures are not supported. Please use AWS4-HMAC-SHA256.")

// Body describes how a request body is encoded and signed. The zero value is a plain, unsigned body.
type Body struct {
	SHA256  *[sha256.Size]byte // of a whole body, if the client said it
	Chunked bool               // it comes in the framing aws-chunked
	Trailer bool               // that ends in a trailer
	Chain   *Chain             // signs the chunks; nil if they are not signed
}

// readBody parses x-amz-content-sha256, which may be empty. The chain starts from the request's signature, and is nil
// if that signature cannot be used for chunks.
func readBody(content string, chain func() *Chain) (Body, error) {
	switch content {
	case "", UnsignedPayload:
		return Body{}, nil
	case UnsignedChunksTrailer:
		return Body{Chunked: true, Trailer: true}, nil
	case SignedChunks, SignedChunksTrailer:
		if chain == nil {
			return Body{}, refuse(InvalidRequest, "A body with signed chunks requires Signature Version 4")
		}
		return Body{Chunked: true, Trailer: content == SignedChunksTrailer, Chain: chain()}, nil
	}
	if strings.HasPrefix(content, "STREAMING-"+asymmetric) {
		return Body{}, errAsymmetric
	}
	var sum [sha256.Size]byte
	if len(content) == hex.EncodedLen(len(sum)) {
		if _, err := hex.Decode(sum[:], []byte(content)); err == nil {
			return Body{SHA256: &sum}, nil
		}
	}
	return Body{}, &Error{Code: InvalidArgument,
		Message: "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a known STREAMING- value, or a valid sha256 value.",
		Details: []Detail{{"ArgumentName", "x-amz-content-sha256"}, {"ArgumentValue", content}}}
}
