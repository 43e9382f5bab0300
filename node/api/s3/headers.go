package s3

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// Limits on what is kept with an object.
const (
	maxMetaTotal = 2048 // bytes of all names and values
	maxHeader    = 4096 // of any other
)

const metaPrefix = "X-Amz-Meta-"

const defaultContentType = "binary/octet-stream"

// readAttributes returns the headers and metadata to store with the object.
func readAttributes(h http.Header) (object.Attributes, error) {
	kept := object.Attributes{}
	for _, name := range s3header.Stored {
		value := strings.Join(h.Values(name), ",")
		if name == "content-encoding" {
			value = withoutChunks(value)
		}
		if len(value) > maxHeader {
			return nil, object.Refuse(signature.InvalidArgument, "The header %s is longer than %d bytes", name, maxHeader)
		}
		if value != "" {
			kept[name] = value
		}
	}
	class, err := readStorageClass(h)
	if err != nil {
		return nil, err
	}
	kept.SetStorageClass(class)
	return kept, readUserMetadata(kept, h)
}

// withoutChunks removes the aws-chunked encoding, which applies to the request and not to the object.
func withoutChunks(encoding string) string {
	codings := slices.DeleteFunc(strings.Split(encoding, ","), func(coding string) bool { return strings.TrimSpace(coding) == "aws-chunked" })
	return strings.TrimSpace(strings.Join(codings, ","))
}

// storageClasses are the accepted classes, which are all stored the same way. The others imply prices and retrieval
// times that do not exist here.
var storageClasses = []string{"", object.Standard, object.InfrequentAccess, "REDUCED_REDUNDANCY", "ONEZONE_IA", "INTELLIGENT_TIERING"}

// readStorageClass is the class a request asks for, "" if it does not say.
func readStorageClass(h http.Header) (string, error) {
	class := h.Get("X-Amz-Storage-Class")
	if !slices.Contains(storageClasses, class) {
		return "", errInvalidStorageClass
	}
	return class, nil
}

// readUserMetadata keeps values as they came, whatever encoding clients gave them.
func readUserMetadata(kept object.Attributes, h http.Header) error {
	total := 0
	if len(h[replicate.Header]) > 0 { // a copy may add its stamp, however much metadata its source has
		total -= len(replicate.StampName) + replicate.StampSize
	}
	for header, values := range h {
		name, ok := strings.CutPrefix(header, metaPrefix)
		if !ok || name == "" {
			continue
		}
		value := strings.Join(values, ",")
		if total += len(name) + len(value); total > maxMetaTotal {
			return errMetadataTooLarge
		}
		kept.SetUser(strings.ToLower(name), value)
	}
	return nil
}

// writeAttributes adds an object's stored headers and metadata to a response.
func (c *call) writeAttributes(ctx context.Context, o metadata.Object) {
	h, kept := c.w.Header(), object.Attributes(o.Headers)
	h.Set("Content-Type", defaultContentType)
	for _, name := range s3header.Stored {
		if value := kept[name]; value != "" {
			h.Set(name, value)
		}
	}
	for name, value := range kept.User() {
		h[strings.ToLower(metaPrefix)+name] = []string{value} // clients show names as they come
	}
	c.tellEncryption(ctx, o.Headers, o.DataKey)
	if class := kept.StorageClass(); class != object.Standard {
		h.Set("X-Amz-Storage-Class", class)
	}
	if n := len(o.Tags); n > 0 {
		h.Set("X-Amz-Tagging-Count", strconv.Itoa(n))
	}
	h.Set("ETag", quoted(o.ETag))
	h.Set("Last-Modified", httpTime(o.Modified))
	h.Set("Accept-Ranges", "bytes")
}

// checkHeaders refuses headers that ask for what an operation cannot do.
func (c *call) checkHeaders() error {
	if err := c.checkExtensions(); err != nil {
		return err
	}
	if err := c.checkEncryption(); err != nil {
		return err
	}
	if c.r.Header[renameSource] != nil && c.route.action != policy.MoveObject {
		return object.Refuse(signature.InvalidRequest, "The header x-amz-rename-source needs the query parameter renameObject")
	}
	if c.r.Header[writeOffset] != nil && c.route.op != "PutObject" {
		return object.Refuse(signature.NotImplemented, "Only PutObject supports the header x-amz-write-offset-bytes")
	}
	reads := c.r.Method == http.MethodGet || c.r.Method == http.MethodHead
	for _, name := range []string{ifMatch, ifNoneMatch, ifMatchModified, ifMatchSize} {
		if !reads && c.r.Header[name] != nil && !slices.Contains(heeded[c.route.op], name) {
			return object.Refuse(signature.NotImplemented, "The header %s is not supported for this operation", name)
		}
	}
	if err := c.checkWebsiteRedirect(c.r.Context()); err != nil {
		return err
	}
	if err := c.checkVersion(); err != nil {
		return err
	}
	if err := c.checkLockHeaders(c.r.Context()); err != nil {
		return err
	}
	return c.checkACL(c.r.Context())
}
