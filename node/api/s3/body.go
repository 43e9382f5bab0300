package s3

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3/chunked"
	"github.com/partstore/partstore/node/object"
)

// body is the body of a request, and the size and checksums that the client declared.
type body struct {
	*front.Body
	form signature.Body
	file io.Reader          // the file inside the body, if only that is the payload
	sums func() digest.Sums // of the payload, if reading it computes them; or nil

	pending *pendingBody // set if the signature is verified when the body ends
	source  io.Reader    // read instead of Body in that case

	document []byte // what text has read and verified; nil before that

	size     int64              // of the payload; -1 if not declared
	md5      *metadata.ETag     // of the payload, if declared
	checksum *metadata.Checksum // of the payload, if declared; Sum is set once it is verified
}

// payload returns the request's payload for the object service, without reading it. Reading it to the end verifies
// everything that the client declared, except the digests. It may have at most limit bytes.
func (c *call) payload(limit int64) (object.Payload, error) {
	if c.body.Announced() == 0 && c.r.Header["Content-Length"] == nil {
		return object.Payload{}, object.Refuse(errMissingLength, "You must provide the Content-Length HTTP header.")
	}
	reader, err := c.openBody()
	if err != nil {
		return object.Payload{}, err
	}
	if c.body.size > limit {
		return object.Payload{}, front.ErrBodyTooLarge
	}
	if c.body.size == 0 { // the object service does not read an empty payload
		if _, err := io.Copy(io.Discard, reader); err != nil {
			return object.Payload{}, err
		}
	}
	return object.Payload{Body: &bounded{reader, limit}, Sums: c.body.sums, Size: c.body.size, MD5: c.body.md5, SHA256: c.body.form.SHA256, Checksum: c.body.checksum}, nil
}

// text is the whole body of a request that has a document in it. The request is authorized again once
// that has arrived, which may need the document for a condition.
func (c *call) text(limit int64) (_ []byte, err error) {
	if c.body.document == nil {
		if c.body.document, err = c.readDocument(limit); err == nil {
			err = c.reauthorize(c.r.Context())
		}
	}
	return c.body.document, err
}

func (c *call) readDocument(limit int64) ([]byte, error) {
	reader, err := c.openBody()
	if err != nil {
		return nil, err
	}
	text, err := c.body.Unwrapped(reader, limit)
	switch {
	case err != nil:
		return nil, documentError(err, limit)
	case c.body.md5 != nil && md5.Sum(text) != *c.body.md5:
		return nil, object.ErrBadDigest
	case c.body.form.SHA256 != nil && sha256.Sum256(text) != *c.body.form.SHA256:
		return nil, object.ErrBadSHA256
	}
	if cost := xmlCost(text); cost > 0 {
		if err := c.body.Hold(cost); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// documentError returns the S3 error for a failure to read a document of at most limit bytes.
func documentError(err error, limit int64) error {
	if errors.Is(err, front.ErrLongDocument) {
		return object.Refuse(errMalformedXML, "The body is larger than %d bytes", limit)
	}
	return err
}

// parseXML parses a document in any namespace or none, and ignores unknown elements. It limits the number of elements,
// because a small element can become a large value.
func parseXML(text []byte, elements int, v any) error {
	if err := checkXMLBounds(text, elements); err != nil {
		return err
	}
	return unmarshalXML(text, v)
}

// unmarshalXML reads a document that has passed checkXMLBounds.
func unmarshalXML(text []byte, v any) error {
	if err := xml.Unmarshal(text, v); err != nil {
		return errMalformedXML
	}
	return nil
}

// openBody parses the headers that describe the body, and returns a reader of the payload. The reader removes the
// framing, and verifies the declared values before it reports the end.
func (c *call) openBody() (io.Reader, error) {
	b, h := c.body, c.r.Header
	var err error
	if b.md5, err = readContentMD5(h); err != nil {
		return nil, err
	}
	name, sum, err := readChecksum(h, b.form)
	if err != nil {
		return nil, err
	}
	b.size = b.Announced()
	var reader io.Reader = b.Body
	if b.source != nil {
		reader = b.source
	}
	if b.file != nil {
		reader, b.size = b.file, -1
	}
	said := func() string { return h.Get(name) }
	if b.form.Chunked {
		if b.size, err = decodedLength(h, b.form); err != nil {
			return nil, err
		}
		chunks := chunked.NewReader(reader, b.form, b.size, h.Get("X-Amz-Trailer"))
		if b.form.Chain != nil {
			b.sums = chunks.Sums
		}
		if h.Get(name) == "" {
			said = chunks.Trailer
		}
		reader = chunks
	}
	if sum.Known() {
		b.checksum = &metadata.Checksum{Algorithm: sum}
		reader = checksum.NewReader(reader, sum, func(got []byte) error {
			if said() != checksum.Encode(got) {
				return object.ErrBadDigest
			}
			b.checksum.Sum = got
			return nil
		})
	}
	return reader, nil
}

// decodedLength is the length of a payload that comes in chunks.
func decodedLength(h http.Header, form signature.Body) (int64, error) {
	text := h.Get("X-Amz-Decoded-Content-Length")
	if text == "" && form.Chain == nil {
		return -1, nil // a stream whose length its client does not know
	}
	if text == "" {
		return 0, errMissingLength
	}
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0, object.Refuse(signature.InvalidArgument, "The header x-amz-decoded-content-length is not a number")
	}
	return int64(n), nil
}

func readContentMD5(h http.Header) (*metadata.ETag, error) {
	text, given := h["Content-Md5"]
	if !given {
		return nil, nil
	}
	digest, err := base64.StdEncoding.Strict().DecodeString(text[0])
	if err != nil || len(digest) != md5.Size || len(text) > 1 {
		return nil, errInvalidDigest
	}
	return (*metadata.ETag)(digest), nil
}

// bounded is a payload with a size limit.
type bounded struct {
	io.Reader
	left int64
}

func (b *bounded) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if b.left -= int64(n); b.left < 0 {
		return n, front.ErrBodyTooLarge
	}
	return n, err
}
