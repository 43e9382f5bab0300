package migrate

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

var (
	// errCorrupt means that the source sent other bytes than its checksum describes, or than it sent before.
	errCorrupt = errors.New("the data is corrupt")
	// errReadAgain means that only a second read can confirm the bytes.
	errReadAgain = errors.New("the data must be read again")
)

// evidence is what was computed from the bytes of a version. Any of it may be missing.
type evidence struct {
	md5      []byte // of the bytes or, for a multipart object, of the MD5s of its parts
	checksum []byte // of the kind that the source has
	pieces   []piece
}

// piece is what one response had.
type piece struct {
	object.Span
	md5 [md5.Size]byte
}

// etagMD5 returns the MD5 that the ETag of a stub seems to contain, or nil.
func etagMD5(stub metadata.Object) []byte {
	text, _, counted := strings.Cut(stub.ETag, "-")
	if sum, err := hex.DecodeString(text); err == nil && len(sum) == md5.Size && counted == (source.PartCount(stub) > 0) {
		return sum
	}
	return nil
}

// verify reports whether the ETag or the checksum confirms the bytes. An ETag that does not match proves nothing,
// because many ETags only look like an MD5.
func (e evidence) verify(stub metadata.Object, f source.Facts) (verified bool, err error) {
	switch want := etagMD5(stub); {
	case stub.Size == 0, want != nil && bytes.Equal(e.md5, want), e.checksum != nil && bytes.Equal(e.checksum, f.Checksum.Sum):
		return true, nil
	case e.checksum != nil && !f.UnreliableChecksum:
		return false, &source.Error{Err: fmt.Errorf("%w: it does not match its %s checksum", errCorrupt, f.Checksum.Algorithm)}
	}
	return false, nil
}

func readsDiffer() error {
	return &source.Error{Err: fmt.Errorf("%w: two reads returned different bytes", errCorrupt)}
}

// readPiece returns the MD5 of a span of a stub.
func readPiece(ctx context.Context, from source.Bucket, stub metadata.Object, span object.Span) (p piece, err error) {
	body, err := from.Open(ctx, stub, span)
	if err != nil {
		return p, err
	}
	defer body.Close()
	r := newCheckedReader(body, span.Length, nil)
	_, err = io.Copy(io.Discard, r)
	return piece{span, r.sums.MD5}, err
}

// confirm reads the piece again, and fails unless it has the same bytes.
func (p piece) confirm(ctx context.Context, from source.Bucket, stub metadata.Object) error {
	again, err := readPiece(ctx, from, stub, p.Span)
	if err == nil && again != p {
		return readsDiffer()
	}
	return err
}

// checkedReader yields exactly size bytes of a response. It holds back the last ones until check has
// accepted all, so that wrong data never looks complete.
type checkedReader struct {
	body  io.Reader
	left  int64
	hash  digest.Hash
	check func(md5 []byte) error // optional
	sums  digest.Sums            // set at the end
	err   error                  // what went wrong, whatever the caller of Read makes of it
}

func newCheckedReader(body io.Reader, size int64, check func(md5 []byte) error) *checkedReader {
	r := &checkedReader{body: body, left: size, hash: digest.New(false), check: check}
	if size == 0 {
		r.end()
	}
	return r
}

func (r *checkedReader) end() {
	if n, _ := io.ReadFull(r.body, make([]byte, 1)); n > 0 { // only a response without a length can do that
		r.err = &source.Error{Err: errors.New("the response is longer than the object")}
	} else if r.sums = r.hash.Sums(); r.check != nil {
		r.err = r.check(r.sums.MD5[:])
	}
}

func (r *checkedReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.body.Read(p[:min(int64(len(p)), r.left)])
	r.hash.Add(p[:n])
	switch r.left -= int64(n); {
	case r.left == 0:
		r.end()
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // not wrapped: some callers take these for the end
		r.err = &source.Error{Err: fmt.Errorf("the response ended %d bytes early", r.left)}
	case err != nil:
		r.err = &source.Error{Err: err}
	}
	if r.err != nil {
		return 0, r.err
	}
	return n, nil
}

// store passes the bytes to put, which need not compute their MD5 again.
func (r *checkedReader) store(put func(object.Payload) error) error {
	if r.err != nil {
		return r.err
	}
	err := put(object.Payload{Body: r, Size: r.left, Sums: func() digest.Sums { return r.sums }})
	if r.err != nil {
		return r.err
	}
	return err
}
