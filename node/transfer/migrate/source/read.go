package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

var (
	// ErrChanged means that the source no longer has the version that was indexed.
	ErrChanged = errors.New("the object was changed or deleted after it was indexed")
	// ErrNoParts means that the source does not serve an object by part number.
	ErrNoParts = errors.New("the source does not serve the parts of the object")
)

// PartCount returns the number of parts that the ETag of a multipart object states, or 0.
func PartCount(stub metadata.Object) int {
	_, count, _ := strings.Cut(stub.ETag, "-")
	if n, err := strconv.Atoi(count); err == nil && n > 0 && n <= int(layout.MaxPartNumber) {
		return n
	}
	return 0
}

// about returns a request for the very version that a stub stands for.
func (b Bucket) about(stub metadata.Object) request {
	r := request{key: stub.Key, query: url.Values{}, header: http.Header{}}
	if b.Versioned {
		r.query.Set("versionId", string(stub.Version()))
	}
	if stub.ETag != "" {
		r.header.Set("If-Match", `"`+stub.ETag+`"`)
	}
	return r
}

// get returns a response only if it is about the stub's version. Not every store heeds If-Match.
func (b Bucket) get(ctx context.Context, stub metadata.Object, r request) (*http.Response, error) {
	resp, err := b.readStored(ctx, stub, r)
	switch {
	case remote.Status(err) == http.StatusPreconditionFailed, absent(err):
		return nil, failedf("%w (%w)", ErrChanged, errors.Unwrap(err))
	case err != nil:
		return nil, err
	}
	if err := b.same(resp, stub); err != nil {
		return nil, errors.Join(err, resp.Body.Close())
	}
	return resp, nil
}

// absent reports whether the store itself says that it does not have an object.
func absent(err error) bool {
	return remote.Status(err) == http.StatusNotFound && slices.Contains([]string{"NoSuchKey", "NoSuchVersion"}, remote.Code(err))
}

// readStored asks for the bytes as they are stored. Some stores decompress a gzip object unless the
// request accepts gzip, and some proxies compress any object if it does. So it accepts gzip only in a
// second request, and uses that response only if it has the ETag and the exact size of the stub.
func (b Bucket) readStored(ctx context.Context, stub metadata.Object, r request) (*http.Response, error) {
	exact := func(resp *http.Response) bool {
		return b.same(resp, stub) == nil && (resp.ContentLength >= 0 || resp.Header.Get("Content-Range") != "")
	}
	plain, err := b.read(ctx, r)
	if err != nil || exact(plain) && plain.Header.Get("X-Goog-Stored-Content-Encoding") != "gzip" {
		return plain, err
	}
	r.header = r.header.Clone()
	r.header.Set("Accept-Encoding", "gzip")
	stored, err := b.read(ctx, r)
	if err != nil {
		return plain, nil //nolint:nilerr // the caller checks the first response
	}
	if !exact(stored) || !strings.Contains(stored.Header.Get("Content-Encoding"), "gzip") {
		plain, stored = stored, plain
	}
	_ = plain.Body.Close() // it is not needed
	return stored, nil
}

func (b Bucket) same(resp *http.Response, stub metadata.Object) error {
	etag, id := strings.Trim(resp.Header.Get("ETag"), `"`), resp.Header.Get("X-Amz-Version-Id")
	_, size := spanOf(resp, stub)
	switch {
	case etag == "" && stub.ETag != "":
		return failedf("%w: it has no ETag", remote.ErrNotS3)
	case etag != stub.ETag:
		return failedf("%w: its ETag is %.100q instead of %q", ErrChanged, etag, stub.ETag)
	case size != stub.Size:
		return failedf("%w: it has %d bytes instead of %d", ErrChanged, size, stub.Size)
	case b.Versioned && id != "" && stub.VersionID != "" && id != string(stub.VersionID):
		return failedf("the request for version %q returned version %.100q", stub.VersionID, id)
	}
	return nil
}

// spanOf returns which bytes a response has, and the size of the object; that is -1 if the response is invalid.
func spanOf(resp *http.Response, stub metadata.Object) (s object.Span, size int64) {
	if text := resp.Header.Get("Content-Range"); text != "" {
		var last int64
		if _, err := fmt.Sscanf(text, "bytes %d-%d/%d", &s.Offset, &last, &size); err != nil || s.Offset < 0 || last < s.Offset-1 || last >= size {
			return s, -1
		}
		s.Length = last - s.Offset + 1
		return s, size
	}
	if size = resp.ContentLength; size < 0 {
		size = stub.Size // the reader of the body counts
	}
	return object.Span{Length: size}, size
}

// Body is the data of a response.
type Body struct {
	io.ReadCloser
	SSE       sse.Mode // as in Facts
	Encrypted bool     // as in Facts
}

// Open returns a span of a stub, which must not be empty.
func (b Bucket) Open(ctx context.Context, stub metadata.Object, s object.Span) (*Body, error) {
	r := b.about(stub)
	if s.Length < stub.Size {
		r.header.Set("Range", fmt.Sprintf("bytes=%d-%d", s.Offset, s.Offset+s.Length-1))
	}
	resp, err := b.get(ctx, stub, r)
	if err != nil {
		return nil, err
	}
	if got, _ := spanOf(resp, stub); got != s {
		return nil, errors.Join(failedf("the request for %d bytes at offset %d returned %d bytes at offset %d", s.Length, s.Offset, got.Length, got.Offset), resp.Body.Close())
	}
	m := encryption(resp.Header)
	return &Body{ReadCloser: resp.Body, SSE: m, Encrypted: m.Encrypts()}, nil
}

// OpenPart returns the nth part of a multipart stub, or ErrNoParts.
func (b Bucket) OpenPart(ctx context.Context, stub metadata.Object, n int) (io.ReadCloser, object.Span, error) {
	r := b.about(stub)
	r.query.Set("partNumber", strconv.Itoa(n))
	resp, err := b.readStored(ctx, stub, r)
	if remote.Status(err) != http.StatusNotImplemented && Outage(err) {
		return nil, object.Span{}, err
	}
	switch remote.Status(err) {
	case http.StatusBadRequest, http.StatusRequestedRangeNotSatisfiable, http.StatusNotImplemented, http.StatusNotFound, http.StatusPreconditionFailed:
		return nil, object.Span{}, ErrNoParts // if the object is at fault, a read without a part number says how
	}
	if err != nil {
		return nil, object.Span{}, err
	}
	if err := b.same(resp, stub); Outage(err) && resp.Header.Get("X-Amz-Mp-Parts-Count") == "" {
		return nil, object.Span{}, errors.Join(err, resp.Body.Close())
	}
	s, _ := spanOf(resp, stub)
	// A store that ignores the part number sends the whole object, and no count.
	if count, _ := strconv.Atoi(resp.Header.Get("X-Amz-Mp-Parts-Count")); count != PartCount(stub) || b.same(resp, stub) != nil {
		return nil, object.Span{}, errors.Join(ErrNoParts, resp.Body.Close())
	}
	return resp.Body, s, nil
}
