package migrate

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/migrate/source"
	"github.com/partstore/partstore/node/object"
)

// errCorrupt means that the source sent other bytes than its ETag or checksum describes.
var errCorrupt = errors.New("the data is corrupt")

// evidence is what was computed from the bytes of a version. Either may be missing.
type evidence struct {
	md5      []byte // of the bytes or, for a multipart object, of the MD5s of its parts
	checksum []byte // of the kind that the source has
}

// etagMD5 returns the MD5 that the ETag of a stub seems to contain, or nil.
func etagMD5(stub metadata.Object) []byte {
	text, _, counted := strings.Cut(stub.ETag, "-")
	if sum, err := hex.DecodeString(text); err == nil && len(sum) == md5.Size && counted == (source.PartCount(stub) > 0) {
		return sum
	}
	return nil
}

// judge fails if the bytes are wrong. sizeOnly means that there is no way to tell.
func (e evidence) judge(stub metadata.Object, f source.Facts) (sizeOnly bool, err error) {
	want := etagMD5(stub)
	switch {
	case want != nil && bytes.Equal(e.md5, want), e.checksum != nil && bytes.Equal(e.checksum, f.Checksum.Sum):
		return false, nil
	case e.checksum != nil:
		return false, &source.Error{Err: fmt.Errorf("%w: it does not match its %s checksum", errCorrupt, f.Checksum.Algorithm)}
	case want != nil && e.md5 != nil && !f.Encrypted:
		return false, &source.Error{Err: fmt.Errorf("%w: its MD5 is %x, but its ETag is %s", errCorrupt, e.md5, stub.ETag)}
	}
	return true, nil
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
	if r.sums = r.hash.Sums(); r.check != nil {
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
