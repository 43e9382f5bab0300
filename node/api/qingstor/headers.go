package qingstor

import (
	"net/http"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// Limits on what is kept with an object.
const (
	maxMetaName    = 512  // bytes of one name, without the prefix
	maxMetaTotal   = 2048 // bytes of all names and values
	maxContentType = 255
	maxHeader      = 4096 // any other standard header
)

const (
	metaPrefix         = "x-qs-meta-"
	storageClassHeader = "x-qs-storage-class"
)

// readAttributes returns the headers and metadata to store with the object.
func readAttributes(h http.Header) (object.Attributes, error) {
	kept := object.Attributes{}
	for _, name := range object.HTTPAttributes {
		if err := keep(kept, name, h); err != nil {
			return nil, err
		}
	}
	class, err := readStorageClass(h)
	if err != nil {
		return nil, err
	}
	kept.SetStorageClass(class)
	return kept, readUserMetadata(kept, h)
}

// storageClass returns an object's class as one of the two that QingStor clients know.
func storageClass(kept object.Attributes) string {
	if class := kept.StorageClass(); class == object.InfrequentAccess {
		return class
	}
	return object.Standard
}

// readStorageClass is the class a request asks for, "" if it does not say.
func readStorageClass(h http.Header) (string, error) {
	switch class := h.Get(storageClassHeader); class {
	case "", object.Standard, object.InfrequentAccess:
		return class, nil
	}
	return "", object.Refuse(errInvalidRequest, "The storage class must be STANDARD or STANDARD_IA")
}

// keep copies one standard header, if there.
func keep(kept object.Attributes, name string, h http.Header) error {
	value, most := h.Get(name), maxHeader
	if name == "content-type" {
		most = maxContentType
	}
	if len(value) > most {
		return object.Refuse(object.ErrInvalid, "The header %s is longer than %d bytes", name, most)
	}
	if !api.IsHeaderValue(value) { // it may come from a form
		return object.Refuse(object.ErrInvalid, "The value of %s is not a valid HTTP header value", name)
	}
	if value != "" {
		kept[name] = value
	}
	return nil
}

func readUserMetadata(kept object.Attributes, h http.Header) error {
	total := 0
	for header, values := range h {
		name, ok := strings.CutPrefix(strings.ToLower(header), metaPrefix)
		if !ok || len(values) == 0 {
			continue
		}
		value := values[0]
		total += len(name) + len(value)
		switch {
		case len(name) > maxMetaName || total > maxMetaTotal:
			return errMetadataTooLarge
		case !validMetaName(name):
			return object.Refuse(object.ErrInvalid, "A user metadata name can contain only letters, digits, hyphens, underscores and dots")
		case strings.IndexFunc(value, func(r rune) bool { return r < ' ' || r > '~' }) >= 0:
			return object.Refuse(object.ErrInvalid, "The value of %s is not printable ASCII", metaPrefix+name)
		}
		kept.SetUser(name, value)
	}
	return nil
}

// validMetaName reports whether a lower-case name is valid for user metadata.
func validMetaName(name string) bool {
	return name != "" && strings.IndexFunc(name, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && !strings.ContainsRune("-_.", r)
	}) < 0
}

// writeAttributes adds an object's stored headers and metadata to a response.
func writeAttributes(h http.Header, o metadata.Object) {
	kept := object.Attributes(o.Headers)
	for _, name := range object.HTTPAttributes {
		if value := kept[name]; value != "" {
			h.Set(name, value)
		}
	}
	for name, value := range kept.User() {
		h.Set(metaPrefix+name, value)
	}
	tellKey(h, kept.KeyMD5())
	h.Set("Content-Type", kept.ContentType())
	h.Set(storageClassHeader, storageClass(kept))
	h.Set("ETag", quoted(o.ETag))
	h.Set("Last-Modified", o.Modified.UTC().Format(http.TimeFormat))
	h.Set("Accept-Ranges", "bytes")
}

// overrideParams let a reader choose headers of its answer.
var overrideParams = map[string]string{
	"response-cache-control":       "Cache-Control",
	"response-content-disposition": "Content-Disposition",
	"response-content-encoding":    "Content-Encoding",
	"response-content-language":    "Content-Language",
	"response-content-type":        "Content-Type",
	"response-expires":             "Expires",
}

// readOverrides parses the response-* parameters. They need the caller's own permission to read the object. Otherwise
// anyone could make a public object appear as something else, such as a page with scripts.
func (c *call) readOverrides() (http.Header, error) {
	overrides := http.Header{}
	for _, p := range c.query {
		header, ok := overrideParams[p.key]
		switch {
		case !ok || p.value == "":
			continue
		case len(p.value) > maxHeader || !api.IsHeaderValue(p.value):
			return nil, object.Refuse(object.ErrInvalid, "The value of %s is not a valid HTTP header value", p.key)
		}
		overrides.Set(header, p.value)
	}
	if len(overrides) == 0 {
		return nil, nil
	}
	own := *c
	own.alone = true
	return overrides, own.check(c, c.need(), c.bucket, c.addr.key)
}
