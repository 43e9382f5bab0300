package qingstor

import (
	"context"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

type uploadCreated struct {
	Bucket   string `json:"bucket"`
	Key      string `json:"key"`
	UploadID string `json:"upload_id"`
}

func (c *call) initiateUpload(ctx context.Context) error {
	attributes, err := readAttributes(c.r.Header)
	if err != nil {
		return err
	}
	key, err := readCustomerKey(c.r.Header, ownKey)
	if err != nil {
		return err
	}
	u, err := c.Objects.CreateUpload(ctx, c.draft(c.addr.key, attributes), key)
	if err != nil {
		return err
	}
	tellKey(c.w.Header(), key.MD5())
	return c.json(http.StatusOK, uploadCreated{Bucket: u.Bucket, Key: u.Key, UploadID: u.ID.String()})
}

func (c *call) uploadPart(ctx context.Context) error {
	ref, number, err := c.partRef()
	if err != nil {
		return err
	}
	payload, err := c.payload()
	if err != nil {
		return err
	}
	if payload.Key, err = readCustomerKey(c.r.Header, ownKey); err != nil {
		return err
	}
	part, err := c.Objects.PutPart(ctx, ref, number, payload)
	if err != nil {
		return err
	}
	return c.partCreated(part.ETag, payload.Key)
}

// partCreated answers with the ETag of a part, and the key it is encrypted with.
func (c *call) partCreated(etag metadata.ETag, key *object.CustomerKey) error {
	tellKey(c.w.Header(), key.MD5())
	c.w.Header().Set("ETag", quoted(hexETag(etag)))
	return c.empty(http.StatusCreated)
}

// partRef names the part that a request uploads.
func (c *call) partRef() (ref metadata.UploadRef, number layout.PartNumber, err error) {
	if number, err = c.partNumber(); err == nil {
		ref, err = c.uploadRef()
	}
	return ref, number, err
}

// abortUpload succeeds whether or not there is such an upload, so that a client can always retry.
func (c *call) abortUpload(ctx context.Context) error {
	switch ref, err := c.uploadRef(); {
	case errors.Is(err, metadata.ErrUploadNotFound):
		return c.empty(http.StatusNoContent)
	case err != nil:
		return err
	default:
		return api.Empty(c.w, http.StatusNoContent, c.Objects.Abort(ctx, ref))
	}
}

// uploadRef names the upload a request is about. An empty upload_id is a mistake of the
// caller, not an unknown upload.
func (c *call) uploadRef() (metadata.UploadRef, error) {
	id := c.query.get("upload_id")
	if id == "" {
		return metadata.UploadRef{}, object.Refuse(object.ErrInvalid, "The parameter upload_id is missing or empty")
	}
	return object.ParseUploadRef(c.bucket.Name, c.addr.key, id)
}

func (c *call) partNumber() (layout.PartNumber, error) {
	n, ok := decimal(c.query.get("part_number"), int(layout.MaxPartNumber)+1)
	if !ok || n > int(layout.MaxPartNumber) {
		return 0, object.Refuse(object.ErrInvalid, "The parameter part_number is not a decimal number from %d to %d",
			layout.MinPartNumber, layout.MaxPartNumber)
	}
	return layout.PartNumber(n), nil
}
