package store

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/internal/signature"
)

// Payloads lists the ways to sign and encode the body of an S3 PUT.
func Payloads() []string { return []string{"unsigned", "signed", "signed-chunks", "unsigned-crc32"} }

const crcTrailer = "x-amz-checksum-crc32"

// attach sets the request's body in the configured payload encoding, and signs the request.
func (s s3Store) attach(r *http.Request, body content.Content) {
	if body.Size > 0 {
		r.ContentLength, r.Body = body.Size, io.NopCloser(body.Reader())
	}
	switch s.payload {
	case "signed":
		sum := body.SHA256(0, body.Size)
		s.signer.Sign(r, hex.EncodeToString(sum[:]), time.Now())
	case "signed-chunks":
		s.attachChunks(r, body, signature.SignedChunks)
	case "unsigned-crc32":
		r.Header.Set("X-Amz-Trailer", crcTrailer)
		s.attachChunks(r, body, signature.UnsignedChunksTrailer)
	default:
		s.signer.Sign(r, signature.UnsignedPayload, time.Now())
	}
}

func (s s3Store) attachChunks(r *http.Request, body content.Content, form string) {
	r.Header.Set("Content-Encoding", "aws-chunked")
	r.Header.Set("X-Amz-Decoded-Content-Length", strconv.FormatInt(body.Size, 10))
	chunks := &chunkReader{body: body, chain: s.signer.Sign(r, form, time.Now())}
	if form == signature.UnsignedChunksTrailer {
		chunks.chain, chunks.crc = nil, crc32.NewIEEE()
	}
	r.ContentLength, r.Body = chunks.size(), io.NopCloser(chunks)
}

const chunkSize = 64 << 10 // the size that many clients use

// chunkReader encodes a payload as aws-chunked: either signed chunks, or unsigned chunks with a trailing CRC.
type chunkReader struct {
	body  content.Content
	chain *signature.Chain // or nil
	crc   hash.Hash        // or nil

	frame []byte // the framing bytes to send next
	left  int    // the remaining bytes of the current chunk, which follow frame
	at    int64  // the offset in body
	ended bool
}

// Read implements io.Reader. It fills p across chunk boundaries, like a reader of the plain payload.
func (r *chunkReader) Read(p []byte) (n int, err error) {
	for n < len(p) {
		switch {
		case len(r.frame) > 0:
			copied := copy(p[n:], r.frame)
			r.frame, n = r.frame[copied:], n+copied
		case r.left > 0:
			data := p[n:min(len(p), n+r.left)]
			_, _ = r.body.ReadAt(data, r.at) // the range is within the body
			if r.crc != nil {
				r.crc.Write(data)
			}
			r.left, r.at, n = r.left-len(data), r.at+int64(len(data)), n+len(data)
		case r.ended:
			return n, io.EOF
		default:
			r.next()
		}
	}
	return n, nil
}

// next starts the next chunk. An empty chunk ends the body.
func (r *chunkReader) next() {
	r.left = int(min(chunkSize, r.body.Size-r.at))
	r.frame = r.frame[:0]
	if r.at > 0 {
		r.frame = append(r.frame, "\r\n"...) // ends the previous chunk
	}
	r.frame = strconv.AppendInt(r.frame, int64(r.left), 16)
	if r.chain != nil {
		r.frame = fmt.Appendf(r.frame, ";chunk-signature=%s", r.chain.Chunk(r.body.SHA256(r.at, int64(r.left))))
	}
	r.frame = append(r.frame, "\r\n"...)
	if r.left == 0 {
		r.ended = true
		r.frame = append(r.frame, r.trailer()+"\r\n"...)
	}
}

func (r *chunkReader) trailer() string {
	if r.crc == nil {
		return ""
	}
	return crcTrailer + ":" + base64.StdEncoding.EncodeToString(r.crc.Sum(nil)) + "\r\n"
}

// size returns the length of the encoded payload.
func (r *chunkReader) size() int64 {
	framed := func(n int64) int64 {
		size := int64(len(strconv.FormatInt(n, 16))+len("\r\n\r\n")) + n
		if r.chain != nil {
			size += int64(len(";chunk-signature=") + len(signature.Hex{}))
		}
		return size
	}
	size := r.body.Size/chunkSize*framed(chunkSize) + framed(0) + int64(len(r.trailer()))
	if rest := r.body.Size % chunkSize; rest > 0 {
		size += framed(rest)
	}
	return size
}
