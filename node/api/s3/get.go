package s3

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/object"
)

// getObject answers with an object or a piece of it.
func (c *call) getObject(ctx context.Context) error {
	read := fetch.Read{Bucket: &c.bucket, Target: c.target(), Part: c.partNumber(), Header: c.r.Header}
	o, err := c.Fetcher.ReadMirrored(ctx, c.Objects, read)
	if err != nil {
		return err
	}
	if err := c.unlock(o, ownKey); err != nil {
		return err
	}
	wanted, describe, err := c.evaluate(ctx, o.Info(), o)
	if describe == nil {
		return err
	}
	body, err := o.Range(ctx, wanted.Offset, wanted.Length)
	if err != nil {
		return err
	}
	defer body.Close()
	describe()
	// The first stripe has been read, so the status can be sent. After that, an error can only abort the connection.
	c.w.Gather(wanted.Length)
	c.w.WriteHeader(wanted.status())
	return api.Send(c.w, body, wanted.Length)
}

// partNumber says which part to look up, or returns 0. wantedPiece validates the same input later.
func (c *call) partNumber() (n int) {
	if number := c.query["partNumber"]; number != "" {
		n, _ = strconv.Atoi(number)
	}
	return n
}

// headObject sends the same headers as getObject, without reading any data.
func (c *call) headObject(ctx context.Context) error {
	var o *object.Reader // its parts cost more than the object, and are seldom asked for
	info, err := c.Objects.Stat(ctx, c.target())
	if err == nil && c.query["partNumber"] != "" {
		if o, err = c.Objects.ReadPart(ctx, c.target(), c.partNumber()); err == nil {
			info = o.Info()
		}
	}
	if err != nil {
		return err
	}
	if _, err := c.keyOf(info, ownKey); err != nil {
		return err
	}
	wanted, describe, err := c.evaluate(ctx, info, o)
	if describe == nil {
		return err
	}
	describe()
	c.w.WriteHeader(wanted.status())
	return nil
}

// evaluate checks the conditions on an object, and returns the requested piece. describe is nil after an error, or
// if evaluate has sent a 304 response. Otherwise it writes the headers for the object and the piece. Call it only
// when the request can no longer fail: clients would apply the object's checksum and encoding to an error's body.
func (c *call) evaluate(ctx context.Context, info metadata.Object, o *object.Reader) (wanted piece, describe func(), err error) {
	overrides, err := c.readOverrides()
	if err != nil {
		return wanted, nil, err
	}
	conditions := object.ReadConditions(c.r.Header, "")
	switch conditions.Judge(info) {
	case object.Fail:
		return wanted, nil, conditionFailed(decidingHeader(conditions, object.Fail))
	case object.Fresh:
		c.writeAttributes(ctx, info)
		c.tellVersion(info)
		return wanted, nil, c.empty(http.StatusNotModified)
	}
	preview := c.Objects.PreviewStub(ctx, info)
	if wanted, err = c.wantedPiece(info, o); err != nil {
		return wanted, nil, err
	}
	wantsChecksum := strings.EqualFold(c.r.Header.Get(checksumPrefix+"Mode"), "ENABLED")
	if wantsChecksum && len(preview.Checksum.Sum) > 0 && !wanted.partial && wanted.parts == 0 {
		info.Checksum, info.Parts = c.Objects.StubChecksum(ctx, info, preview), preview.Parts
		wanted.sum = sumOfObject(info)
	}
	return wanted, func() {
		header := c.w.Header()
		c.tellSSE(ctx, header, preview.SSE)
		c.writeAttributes(ctx, info)
		maps.Copy(header, overrides)
		if wantsChecksum {
			tellChecksum(header, wanted.sum)
		}
		c.tellVersion(info)
		c.tellLock(info.Lock)
		c.tellReplication(info)
		if c.version() == "" || c.bucket.Versioning == metadata.Unversioned { // the header is about the current version
			c.tellExpiration(info)
		}
		wanted.describe(header, info.Size)
	}, nil
}

// piece is the requested range of an object.
type piece struct {
	object.Span
	partial bool
	parts   int       // of the object, if one of them is wanted
	sum     []element // checksum of exactly these bytes, if one is stored
}

func (p piece) status() int {
	if p.partial {
		return http.StatusPartialContent
	}
	return http.StatusOK
}

func (p piece) describe(h http.Header, size int64) {
	h.Set("Content-Length", strconv.FormatInt(p.Length, 10))
	if p.partial {
		h.Set("Content-Range", api.ContentRange(p.Span, size))
	}
	if p.parts > 0 {
		h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(p.parts))
	}
}

// wantedPiece returns the bytes that a range or a part number selects. It ignores a malformed range, and one whose
// If-Range does not match. o is set if a part was requested.
func (c *call) wantedPiece(info metadata.Object, o *object.Reader) (piece, error) {
	text := c.r.Header.Get("Range")
	whole := piece{Span: object.Span{Length: info.Size}, sum: sumOfObject(info)}
	if number := c.query["partNumber"]; number != "" {
		if text != "" {
			return whole, object.Refuse(signature.InvalidRequest, "Cannot specify both Range header and partNumber query parameter")
		}
		return c.wantedPart(o, number)
	}
	_, sensible := object.ParseRange(text, math.MaxInt64)
	if !sensible && text != "bytes=-0" || !object.RangeHolds(c.r.Header.Get("If-Range"), info) {
		return whole, nil
	}
	span, ok := object.ParseRange(text, info.Size)
	if !ok {
		c.w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", info.Size))
		return whole, rangeFailed(text, info.Size)
	}
	return piece{Span: span, partial: true}, nil
}

// wantedPart numbers parts by position, regardless of their numbers in the upload.
func (c *call) wantedPart(o *object.Reader, number string) (piece, error) {
	n, err := strconv.ParseUint(number, 10, 31)
	if err != nil || n == 0 {
		return piece{}, object.Refuse(signature.InvalidArgument, "Part number must be an integer between 1 and 10000, inclusive")
	}
	count := max(1, o.Info().Parts)
	span, ok := o.Part(int(n))
	if !ok {
		return piece{}, partNumberFailed(number, count)
	}
	return piece{Span: span, partial: span.Length > 0, parts: count, sum: sumOfPart(o.PartChecksum(int(n)))}, nil
}

// overrideParams let a reader choose headers of its answer.
var overrideParams = strings.Fields("Cache-Control Content-Disposition Content-Encoding Content-Language Content-Type Expires")

// readOverrides parses the response-* parameters. They need the caller's own permission to read the object. Otherwise
// anyone could make a public object appear as something else, such as a page with scripts.
func (c *call) readOverrides() (http.Header, error) {
	overrides := http.Header{}
	for _, name := range overrideParams {
		value := c.query["response-"+strings.ToLower(name)]
		switch {
		case value == "":
			continue
		case c.caller == nil:
			return nil, object.Refuse(signature.InvalidRequest, "Request specific response headers cannot be used for anonymous GET requests.")
		case len(value) > maxHeader || !api.IsHeaderValue(value):
			return nil, object.Refuse(signature.InvalidArgument, "The value of response-%s is not a valid HTTP header value", strings.ToLower(name))
		}
		overrides.Set(name, value)
	}
	if len(overrides) == 0 {
		return nil, nil
	}
	who := c.subject()
	who.Alone = true
	return overrides, c.authorizer.Check(who, c.need(), c.bucket, c.addr.key)
}
