package replica

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/inflight"
	"github.com/partstore/partstore/node/transfer/remote"
)

// abortTimeout limits the clean-up after a failed transfer.
const abortTimeout = 10 * time.Second

// put sends a version that the replica lacks. data is nil for a delete marker.
func (k *keySync) put(ctx context.Context, v *version, data *object.Snapshot, was entry) error {
	switch {
	case v.DeleteMarker:
		return k.writeVersion(ctx, opPut, change(v, was), v)
	case object.Attributes(v.Headers).Encrypted():
		return fmt.Errorf("%w: version %s is encrypted with SSE-C, so it cannot be read", feed.ErrRejected, v.Version())
	case v.SSE.Encrypts() && !k.dest.Secure():
		return fmt.Errorf("%w: version %s is encrypted with SSE-S3 or SSE-KMS, so the target's URL must use https", feed.ErrRejected, v.Version())
	}
	if err := k.rule.mayRead(ctx, k.Objects, &v.Object); err != nil {
		return err
	}
	done, was, err := k.reuse(ctx, v, data, was)
	switch {
	case done || err != nil:
		return err
	case v.Parts > 1 || v.Checksum.Composite:
		return k.putParts(ctx, v, data, was)
	case len(data.Parts) == 0:
		return k.sendRange(ctx, opPut, change(v, was), v, data, object.Span{Length: v.Size})
	case k.Carriers.Shares(v.Size):
		// An upload counts toward a quota in addition to the version that it replaces. A single request does not.
		if err := k.putParts(ctx, v, data, was); was.ID == "" || remote.Code(err) != "QuotaExceeded" {
			return err
		}
	}
	return k.sendRange(ctx, opPut, withPart(change(v, was), &data.Parts[0]), v, data, object.Span{Length: v.Size})
}

// putParts sends a version through an upload, with the same part boundaries.
func (k *keySync) putParts(ctx context.Context, v *version, data *object.Snapshot, was entry) error {
	header, err := k.post(ctx, opBegin, change(v, was))
	if err != nil {
		return err
	}
	upload := header.Get(uploadHeader)
	request := func() remote.Request {
		return remote.Request{Query: url.Values{KeyParameter: {v.Key}, "upload": {upload}}, Header: http.Header{}}
	}
	offsets := make([]int64, len(data.Parts))
	for i := 1; i < len(offsets); i++ {
		offsets[i] = offsets[i-1] + data.Parts[i-1].Size
	}
	err = inflight.EachPart(ctx, len(offsets), func(ctx context.Context, i int) error {
		return k.sendPart(ctx, withPart(request(), &data.Parts[i]), data, object.Span{Offset: offsets[i], Length: data.Parts[i].Size})
	})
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

// sendPart adds some bytes of a version to an upload, from any node. That changes no version, so it needs no checkpoint.
func (k *keySync) sendPart(ctx context.Context, r remote.Request, data *object.Snapshot, span object.Span) error {
	part := carry.Part{Consumer: k.consumer, Dest: k.dest, Data: data, Span: span, Proof: modeHeader}
	resp, err := k.doWith(ctx, opPart, r, func(ctx context.Context, r remote.Request) (*http.Response, error) {
		return k.Carriers.Send(ctx, part, r)
	})
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// withPart adds the number and the digests of a part to r.
func withPart(r remote.Request, part *metadata.Part) remote.Request {
	r.Query.Set("part", strconv.Itoa(int(part.Number)))
	r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(part.ETag[:]))
	if sum := part.Checksum; len(sum.Sum) > 0 {
		r.Header.Set("X-Amz-Checksum-"+strings.ToLower(sum.Algorithm.String()), checksum.Encode(sum.Sum))
	}
	return r
}

// sendRange makes some bytes of a version the body of r.
func (k *keySync) sendRange(ctx context.Context, op string, r remote.Request, v *version, data *object.Snapshot, span object.Span) error {
	if span.Length > 0 {
		body, err := data.Open(ctx, span.Offset, span.Length)
		if err != nil {
			return err
		}
		defer body.Close()
		r.Body, r.Size = body, span.Length
	}
	return k.writeVersion(ctx, op, r, v)
}
