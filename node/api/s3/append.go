package s3

import (
	"context"
	"strconv"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/object"
)

const writeOffset = "X-Amz-Write-Offset-Bytes"

// appendObject is PutObject with a write offset.
func (c *call) appendObject(ctx context.Context, draft object.Draft, payload object.Payload) error {
	offset, err := strconv.ParseUint(c.r.Header.Get(writeOffset), 10, 63)
	if err != nil {
		return object.Refuse(signature.InvalidArgument, "The header x-amz-write-offset-bytes must be the size of the object in bytes")
	}
	if payload.Size == 0 {
		return object.Refuse(signature.InvalidRequest, "Request body cannot be empty when a write offset is specified")
	}
	o, err := c.Objects.Extend(ctx, draft, int64(offset), payload, c.authoriseTagsOf)
	if err != nil {
		return err
	}
	h := c.w.Header()
	tellChecksum(h, sumOf(*payload.Checksum)) // not that of the object, which the caller may be unable to read
	c.tellEncryption(ctx, o.Headers, o.DataKey)
	c.tellExpiration(o)
	h.Set("ETag", quoted(o.ETag))
	h.Set("X-Amz-Object-Size", strconv.FormatInt(o.Size, 10))
	return nil
}
