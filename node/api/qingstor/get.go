package qingstor

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

func (c *call) getObject(ctx context.Context) error {
	overrides, err := c.readOverrides()
	if err != nil {
		return err
	}
	o, err := c.readMirrored(ctx, c.target())
	if err != nil {
		return err
	}
	if err := c.unlock(o, ownKey); err != nil {
		return err
	}
	info := o.Info()
	if done, err := c.checkConditions(info); done || err != nil {
		return err
	}
	span, partial, err := c.wantedSpan(info)
	if err != nil {
		return err
	}
	body, err := o.Range(ctx, span.Offset, span.Length)
	if err != nil {
		return err
	}
	defer body.Close()

	// The first stripe has been read, so the status can be sent. After that, an error can only abort the connection.
	header, status := c.w.Header(), http.StatusOK
	writeAttributes(header, info)
	c.tellVersion(info)
	maps.Copy(header, overrides)
	header.Set("Content-Length", strconv.FormatInt(span.Length, 10))
	if partial {
		status = http.StatusPartialContent
		header.Set("Content-Range", api.ContentRange(span, info.Size))
	}
	c.w.Gather(span.Length)
	c.w.WriteHeader(status)
	return api.Send(c.w, body, span.Length)
}

// headObject returns an object's metadata without reading its data.
func (c *call) headObject(ctx context.Context) error {
	info, err := c.Objects.Stat(ctx, c.target())
	if err != nil {
		return err
	}
	// HEAD reports that an object is encrypted even if the request has no key.
	if key, err := c.keyOf(info, ownKey); err != nil {
		return err
	} else if key != nil {
		if err := object.Attributes(info.Headers).Admits(key); err != nil {
			return err
		}
	}
	if done, err := c.checkConditions(info); done || err != nil {
		return err
	}
	writeAttributes(c.w.Header(), info)
	writeAppendable(c.w.Header(), info)
	c.tellVersion(info)
	c.w.Header().Set("Content-Length", strconv.FormatInt(info.Size, 10))
	c.w.WriteHeader(http.StatusOK)
	return nil
}

// wantedSpan is the bytes a GET asks for. A range that If-Range ties to another
// version of the object counts as not given.
func (c *call) wantedSpan(info metadata.Object) (s object.Span, partial bool, err error) {
	text := c.r.Header.Get("Range")
	if text == "" || !object.RangeHolds(c.r.Header.Get("If-Range"), info) {
		return object.Span{Length: info.Size}, false, nil
	}
	s, ok := object.ParseRange(text, info.Size)
	if !ok {
		c.w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", info.Size))
		return s, false, object.ErrRange
	}
	return s, true, nil
}

// checkConditions evaluates the conditions of a GET or HEAD. done means that it has sent a 304 response.
func (c *call) checkConditions(o metadata.Object) (done bool, err error) {
	switch object.ReadConditions(c.r.Header, "").Judge(o) {
	case object.Fail:
		return false, object.ErrPrecondition
	case object.Fresh:
		writeAttributes(c.w.Header(), o)
		c.tellVersion(o)
		return true, c.empty(http.StatusNotModified)
	}
	return false, nil
}
