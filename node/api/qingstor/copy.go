package qingstor

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

func (c *call) copyObject(ctx context.Context) (err error) {
	copy := object.Copy{Bucket: c.bucket.Name, Key: c.addr.key, Source: c.source(copySource), Owner: c.caller.WriterTo(c.bucket)}
	copy.SourceByID, copy.If = c.sourceVersion() != "", writeCondition(c.r.Header)
	// Either all attributes are replaced, or only the storage class.
	switch strings.ToUpper(c.r.Header.Get("X-Qs-Metadata-Directive")) {
	case "REPLACE":
		copy.Attributes, err = readAttributes(c.r.Header)
	case "", "COPY":
		copy.StorageClass, err = readStorageClass(c.r.Header)
	default:
		err = object.Refuse(object.ErrInvalid, "The header x-qs-metadata-directive must be COPY or REPLACE")
	}
	if err != nil {
		return err
	}
	if copy.Encryption, err = readCustomerKey(c.r.Header, ownKey); err != nil {
		return err
	}
	if copy.SourceKey, err = readCustomerKey(c.r.Header, sourceKey); err != nil {
		return err
	}
	if err := c.noBody(); err != nil {
		return err
	}
	if copy.SourceKey != nil && !hasAlgorithm(c.r.Header, sourceKey) { // whether the key counts depends on the source
		source, err := copy.Source(ctx)
		if err != nil {
			return err
		}
		if copy.SourceKey, err = c.keyOf(source, sourceKey); err != nil {
			return err
		}
	}
	return c.created(c.Objects.Copy(ctx, copy))
}

func (c *call) moveObject(ctx context.Context) error {
	if err := c.noBody(); err != nil {
		return err
	}
	if c.sourceVersion() != "" {
		return object.Refuse(errInvalidRequest, "A version cannot be moved. Copy it, then delete it.")
	}
	key, err := readCustomerKey(c.r.Header, ownKey)
	if err != nil {
		return err
	}
	source := func(ctx context.Context) (metadata.Object, error) {
		o, err := c.source(moveSource)(ctx)
		if err == nil && key != nil { // a move needs no key, but it cannot apply a new one
			err = object.Attributes(o.Headers).Admits(key)
		}
		return o, err
	}
	return c.created(c.Objects.Move(ctx, object.Target{Bucket: c.bucket.Name, Key: c.addr.key}, writeCondition(c.r.Header), source))
}

// source returns a function that finds the source object given in a header, and evaluates the request's conditions
// on it.
func (c *call) source(header string) func(context.Context) (metadata.Object, error) {
	return func(ctx context.Context) (metadata.Object, error) {
		o, err := findSource(ctx, c, header, c.Objects.Stat)
		if err == nil {
			err = c.authoriseCopyOf(ctx, o)
		}
		if err != nil {
			return o, err
		}
		return o, sourceHolds(c.r.Header, header, o)
	}
}

func (c *call) copyPart(ctx context.Context) error {
	if err := c.noBody(); err != nil {
		return err
	}
	ref, number, err := c.partRef()
	if err != nil {
		return err
	}
	wanted := c.r.Header.Get("X-Qs-Copy-Range")
	source, err := findSource(ctx, c, copySource, c.Objects.Read)
	if err != nil {
		return err
	}
	if err := c.authoriseCopyOf(ctx, source.Info()); err != nil {
		return err
	}
	if err := sourceHolds(c.r.Header, copySource, source.Info()); err != nil {
		return err
	}
	if err := c.unlock(source, sourceKey); err != nil {
		return err
	}
	key, err := readCustomerKey(c.r.Header, ownKey)
	if err != nil {
		return err
	}
	part, copied, err := c.Objects.CopyPart(ctx, ref, number, source, wanted, key)
	if err != nil {
		return err
	}
	if wanted != "" {
		c.w.Header().Set("X-Qs-Content-Copy-Range", api.ContentRange(copied, source.Info().Size))
	}
	return c.partCreated(part.ETag, key)
}
