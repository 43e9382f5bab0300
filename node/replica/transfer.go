package replica

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/internal/inflight"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/remote"
)

// abortTimeout limits the clean-up after a failed transfer.
const abortTimeout = 10 * time.Second

// errReplaced means that a version was deleted or replaced during its transfer. That change has
// its own feed entry.
var errReplaced = errors.New("the version was replaced")

// put sends a version that the replica lacks.
func (k *keySync) put(ctx context.Context, v *version, was entry) (err error) {
	switch {
	case v.DeleteMarker:
		err = k.writeVersion(ctx, opPut, change(v, was), v)
	case object.Attributes(v.Headers).Encrypted():
		return fmt.Errorf("%w: version %s is encrypted with SSE-C, so it cannot be read", feed.ErrRejected, v.Version())
	case v.Encrypt && !k.dest.Secure():
		return fmt.Errorf("%w: version %s is encrypted with SSE-S3, so the target's URL must use https", feed.ErrRejected, v.Version())
	case v.Parts > 1 || v.Checksum.Composite:
		err = k.putParts(ctx, v, was)
	default:
		err = k.sendPart(ctx, opPut, change(v, was), v, 1)
	}
	if errors.Is(err, errReplaced) {
		return nil
	}
	return err
}

// putParts sends a version of several parts, with the same part boundaries.
func (k *keySync) putParts(ctx context.Context, v *version, was entry) error {
	header, err := k.post(ctx, opBegin, change(v, was))
	if err != nil {
		return err
	}
	upload := header.Get(uploadHeader)
	request := func() remote.Request {
		return remote.Request{Query: url.Values{KeyParameter: {v.Key}, "upload": {upload}}, Header: http.Header{}}
	}
	err = inflight.EachPart(ctx, v.Parts, func(ctx context.Context, i int) error { return k.sendPart(ctx, opPart, request(), v, i+1) })
	if err == nil {
		r := change(v, was)
		r.Query.Set("upload", upload)
		r.Query.Set("parts", strconv.Itoa(v.Parts))
		err = k.writeVersion(ctx, opPut, r, v)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_, _ = k.post(ctx, opAbort, request()) // the replica also removes abandoned uploads
	}
	return err
}

// sendPart makes the nth part of a version the body of r. It opens the version for each part,
// because a long transfer can outlast the chunks of a part that was re-encoded.
func (k *keySync) sendPart(ctx context.Context, op string, r remote.Request, v *version, n int) error {
	reader, err := k.Objects.ReadSelected(ctx, k.target(ctx, v.Version()), object.Selection{Part: n})
	if object.IsAbsent(err) || err == nil && entryOf(new(reader.Info())).Content != entryOf(&v.Object).Content {
		return errReplaced
	}
	if err != nil {
		return err
	}
	span, _ := reader.Part(n)
	if part, ok := reader.PartRecord(n); ok {
		r.Query.Set("part", strconv.Itoa(int(part.Number)))
		r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(part.ETag[:]))
		if sum := part.Checksum; len(sum.Sum) > 0 {
			r.Header.Set("X-Amz-Checksum-"+strings.ToLower(sum.Algorithm.String()), checksum.Encode(sum.Sum))
		}
	}
	if span.Length > 0 {
		body, err := reader.Range(ctx, span.Offset, span.Length)
		if err != nil {
			return err
		}
		defer body.Close()
		r.Body, r.Size = body, span.Length
	}
	return k.writeVersion(ctx, op, r, v)
}
