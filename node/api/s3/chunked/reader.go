// Package chunked decodes aws-chunked request bodies: signed chunks, signed chunks with a signed
// trailer, and unsigned chunks with a trailer. In this package, a chunk is one piece of such a
// body.
//
// The encoding is nested inside HTTP's own framing, and any data after its end is an error. A
// Reader streams the payload and holds a few KiB.
package chunked

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/signature"
)

// The errors of a Reader. A wrong signature is reported as signature.SignatureDoesNotMatch.
var (
	// ErrMalformed reports a body that is not in the framing, or longer than announced.
	ErrMalformed = errors.New("malformed chunks")
	// ErrIncomplete reports a body that ends too early.
	ErrIncomplete = errors.New("the chunked body is truncated")
	// ErrTrailer reports a trailer that is missing, or differs from the announced one.
	ErrTrailer = errors.New("malformed trailer")
)

// maxLine bounds the head of a chunk and a line of the trailer.
const maxLine = 4 << 10

// Reader decodes the payload of a chunked body.
//
// It returns the last bytes of a chunk only after the signature is verified, and the next chunk has begun or the body
// has ended correctly. A caller that has read the announced length therefore has a valid body, even without reading
// io.EOF.
type Reader struct {
	src     *bufio.Reader
	form    signature.Body
	size    int64  // announced, or -1
	trailer string // name, or empty
	value   string // of the trailer

	begun  bool
	left   int64         // of the open chunk
	total  int64         // of all chunks so far
	digest digest.Pieces // nil if the chunks are not signed
	signed signature.Hex // what the open chunk says its signature is
	err    error
}

// NewReader reads a chunked body from src. The size is that of the payload, or -1 if
// the client did not say it; the trailer is the name of the one announced, or empty.
func NewReader(src io.Reader, form signature.Body, size int64, trailer string) *Reader {
	r := &Reader{src: bufio.NewReaderSize(src, maxLine), form: form, size: size, trailer: trailer}
	if form.Chain != nil {
		r.digest = digest.NewPieces()
	}
	return r
}

// Trailer returns the value of the trailer, once Read has returned io.EOF.
func (r *Reader) Trailer() string { return r.value }

// Sums returns the MD5 of all payload that was read. It is available only for signed chunks, where it is computed
// together with the SHA-256.
func (r *Reader) Sums() digest.Sums { return digest.Sums{MD5: r.digest.Sums().MD5} }

// Read implements io.Reader. Errors of the source are passed on.
func (r *Reader) Read(p []byte) (int, error) {
	if !r.begun {
		r.begun = true
		r.err = r.open()
	}
	if r.err != nil || len(p) == 0 {
		return 0, r.err
	}
	n, err := r.src.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	if r.digest != nil {
		r.digest.Add(p[:n])
	}
	if err == nil && r.left == 0 {
		if err = r.close(); err == nil {
			err = r.open()
		}
		if err == io.EOF {
			r.err = err
			return n, nil
		}
	} else if err == io.EOF {
		err = ErrIncomplete
	}
	if err != nil {
		r.err = err
		return 0, err
	}
	return n, nil
}

// open reads the head of the next chunk. The empty one is the last: then the error
// is io.EOF if all is well.
func (r *Reader) open() error {
	head, err := r.line()
	if err != nil {
		return err
	}
	size, rest, ok := cutSize(head)
	if !ok || !r.takeSignature(rest) {
		return fmt.Errorf("%w: head %.100q", ErrMalformed, head)
	}
	limit := int64(math.MaxInt64)
	if r.size >= 0 {
		limit = r.size
	}
	if size > uint64(limit-r.total) {
		return fmt.Errorf("%w: more than %d bytes", ErrMalformed, limit)
	}
	r.left = int64(size)
	r.total += r.left
	if size > 0 {
		return nil
	}
	if r.size > r.total {
		return fmt.Errorf("%w: %d of %d bytes", ErrIncomplete, r.total, r.size)
	}
	if err := r.verify(); err != nil {
		return err
	}
	return r.end()
}

// cutSize reads the hexadecimal digits that a head begins with.
func cutSize(head []byte) (size uint64, rest []byte, ok bool) {
	i := 0
	for ; i < len(head) && i < 16; i++ {
		switch c := head[i]; {
		case c >= '0' && c <= '9':
			size = size<<4 | uint64(c-'0')
		case c >= 'a' && c <= 'f':
			size = size<<4 | uint64(c-'a'+10)
		case c >= 'A' && c <= 'F':
			size = size<<4 | uint64(c-'A'+10)
		default:
			return size, head[i:], i > 0
		}
	}
	return size, head[i:], i > 0
}

// takeSignature parses the text after the chunk size.
func (r *Reader) takeSignature(rest []byte) bool {
	if r.form.Chain == nil {
		return len(rest) == 0
	}
	text, ok := bytes.CutPrefix(rest, []byte(";chunk-signature="))
	copy(r.signed[:], text)
	return ok && len(text) == len(r.signed)
}

// close reads the line break behind the data of a chunk.
func (r *Reader) close() error {
	if err := r.blank(ErrMalformed); err != nil {
		return err
	}
	return r.verify()
}

// verify compares the signature of the open chunk, all of whose data was read.
func (r *Reader) verify() error {
	if r.form.Chain == nil {
		return nil
	}
	sum := r.digest.Sums().SHA256
	r.digest.Next()
	if want := r.form.Chain.Chunk(sum); !hmac.Equal(want[:], r.signed[:]) {
		return fmt.Errorf("chunk that ends at %d: %w", r.total, signature.SignatureDoesNotMatch)
	}
	return nil
}

// end reads what follows the head of the last chunk, and returns io.EOF if that is
// the trailer and nothing else.
func (r *Reader) end() error {
	wrong := ErrMalformed
	if r.form.Trailer {
		wrong = ErrTrailer
		if err := r.readTrailer(); err != nil {
			return err
		}
	}
	if err := r.blank(wrong); err != nil {
		return err
	}
	rest, err := r.src.Peek(3)
	// minio-go ends an unsigned trailer with one line break more.
	allowed := len(rest) == 0 || r.form.Trailer && r.form.Chain == nil && string(rest) == "\r\n"
	if err == nil || err == io.EOF && !allowed {
		return fmt.Errorf("%w: data after the final chunk", ErrMalformed)
	}
	return err
}

// readTrailer reads the trailer that was announced and the signature over it.
func (r *Reader) readTrailer() error {
	var signed string
	if r.trailer != "" {
		line, err := r.trailerLine()
		if err != nil {
			return err
		}
		name, value, _ := strings.Cut(line, ":")
		if !strings.EqualFold(name, r.trailer) {
			return fmt.Errorf("%w: %.100q in place of %.100q", ErrTrailer, name, r.trailer)
		}
		r.value = strings.TrimSpace(value)
		signed = line + "\n"
	}
	if r.form.Chain == nil {
		return nil
	}
	line, err := r.trailerLine()
	if err == nil && line == "" { // minio-go leaves one empty before the signature
		line, err = r.trailerLine()
	}
	if err != nil {
		return err
	}
	text, ok := strings.CutPrefix(line, "x-amz-trailer-signature:")
	if !ok {
		return fmt.Errorf("%w: no signature", ErrTrailer)
	}
	if want := r.form.Chain.Trailer(sha256.Sum256([]byte(signed))); !hmac.Equal(want[:], []byte(text)) {
		return fmt.Errorf("trailer: %w", signature.SignatureDoesNotMatch)
	}
	return nil
}

// trailerLine reads a line of the trailer, which some clients end with a line feed alone.
func (r *Reader) trailerLine() (string, error) {
	line, err := r.feed()
	return string(bytes.TrimSuffix(line, []byte("\r"))), err
}

// blank reads an empty line. It returns the given error if the line is not empty.
func (r *Reader) blank(wrong error) error {
	line, err := r.line()
	if err == nil && len(line) > 0 {
		err = fmt.Errorf("%w: %.100q in place of a line break", wrong, line)
	}
	return err
}

// line reads a line without its line break. The result is valid until the next read.
func (r *Reader) line() ([]byte, error) {
	text, err := r.feed()
	line, ok := bytes.CutSuffix(text, []byte("\r"))
	if err == nil && !ok {
		err = fmt.Errorf("%w: %.100q ends in a line feed alone", ErrMalformed, text)
	}
	return line, err
}

// feed reads up to a line feed, and drops it.
func (r *Reader) feed() ([]byte, error) {
	text, err := r.src.ReadSlice('\n')
	switch {
	case err == nil:
		return text[:len(text)-1], nil
	case errors.Is(err, bufio.ErrBufferFull):
		err = fmt.Errorf("%w: a line of more than %d bytes", ErrMalformed, maxLine)
	case err == io.EOF:
		err = ErrIncomplete
	}
	return nil, err
}
