package s3

import (
	"cmp"
	"context"
	"net/http"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

func (c *call) putObject(ctx context.Context) error {
	return api.Empty(c.w, http.StatusOK, c.storeObject(ctx))
}

// storeObject writes the request's object, and describes it in the response headers.
func (c *call) storeObject(ctx context.Context) error {
	draft, err := c.draft()
	if err != nil {
		return err
	}
	if draft.MaxSize = c.MaxPutSize; c.r.Header[writeOffset] != nil { // an append is always one part
		draft.MaxSize = metadata.MaxPartSize
	}
	payload, err := c.payload(draft.MaxSize)
	if err != nil {
		return err
	}
	if length := c.body.Announced(); length > 0 { // so most forms are known to fit in one part
		draft.MaxSize = min(draft.MaxSize, length)
	}
	if payload.Key, err = readCustomerKey(c.r.Header, ownKey); err != nil {
		return err
	}
	if draft.If, err = c.replaces(); err != nil {
		return err
	}
	algorithm, err := readAlgorithm(c.r.Header)
	if err != nil {
		return err
	}
	payload.DefaultChecksum(cmp.Or(algorithm, checksum.CRC64NVME))
	if c.r.Header[writeOffset] != nil {
		return c.appendObject(ctx, draft, payload)
	}
	o, err := c.Objects.Put(ctx, draft, payload)
	if err != nil {
		return err
	}
	o.Checksum = *payload.Checksum // verified, even if it is not stored
	tellChecksum(c.w.Header(), sumOfObject(o))
	c.tellEncryption(ctx, o.Headers, o.DataKey)
	c.tellExpiration(o)
	c.tellNewVersion(o)
	c.w.Header().Set("ETag", quoted(o.ETag))
	return nil
}

// draft describes the object that the request creates.
func (c *call) draft() (d object.Draft, err error) {
	d.Bucket, d.Key, d.Owner = c.bucket.Name, c.addr.key, c.caller.WriterTo(c.bucket)
	d.SSE, d.PublicRead = c.requestedSSE(), c.publishes
	if d.Attributes, err = readAttributes(c.r.Header); err != nil {
		return d, err
	}
	if d.Lock, err = readLock(c.r.Header); err != nil {
		return d, err
	}
	d.Tags, err = readTags(c.r.Header)
	return d, err
}

// restore has nothing to bring back: nothing is ever archived.
func (c *call) restore(context.Context) error { return errInvalidObjectState }
