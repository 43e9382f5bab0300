package qingstor

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

func (c *call) putObject(ctx context.Context) error {
	attributes, err := readAttributes(c.r.Header)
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
	return c.created(c.Objects.Put(ctx, c.draft(c.addr.key, attributes), payload))
}

// draft describes the object that the request creates under a key.
func (c *call) draft(key string, attributes object.Attributes) object.Draft {
	return object.Draft{
		Bucket: c.bucket.Name, Key: key, Attributes: attributes, If: writeCondition(c.r.Header),
		Optional: metadata.Optional{Owner: c.caller.WriterTo(c.bucket)},
	}
}

// created answers with the ETag and version of an object, and the key it is encrypted with, unless the write failed.
func (c *call) created(o metadata.Object, err error) error {
	if err != nil {
		return err
	}
	tellKey(c.w.Header(), object.Attributes(o.Headers).KeyMD5())
	c.tellVersion(o)
	c.w.Header().Set("ETag", quoted(o.ETag))
	return c.empty(http.StatusCreated)
}

func (c *call) deleteObject(ctx context.Context) error {
	d := object.Delete{Target: c.target()}
	if condition := writeCondition(c.r.Header); condition.Kind != 0 {
		d.If = func(o metadata.Object) error { return condition.Judge(&o) }
	}
	deleted, err := c.Objects.Delete(ctx, d)
	if err != nil {
		return err
	}
	tellDeleted(c.w.Header(), deleted)
	return c.empty(http.StatusNoContent)
}
