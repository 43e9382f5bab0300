package qingstor

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// The response headers that describe an SSE-C key.
const (
	algorithmHeader = "x-qs-encryption-customer-algorithm"
	keyMD5Header    = "x-qs-encryption-customer-key-md5"
)

// The prefixes of the three SSE-C headers.
const (
	ownKey    = "X-Qs-Encryption-Customer-"
	sourceKey = "X-Qs-Copy-Source-Encryption-Customer-"
)

func hasAlgorithm(h http.Header, prefix string) bool { return len(h[prefix+"Algorithm"]) > 0 }

// readCustomerKey returns the request's SSE-C key, or nil if it has none. The algorithm is optional, because there is
// only one. A lone key header that holds no key is ignored: the Java SDK sends the object's name in it.
func readCustomerKey(h http.Header, prefix string) (*object.CustomerKey, error) {
	if hasAlgorithm(h, prefix) && h.Get(prefix+"Algorithm") != object.KeyAlgorithm {
		return nil, object.Refuse(object.ErrInvalid, "The algorithm of a customer-provided key must be %s", object.KeyAlgorithm)
	}
	text, err := base64.StdEncoding.Strict().DecodeString(h.Get(prefix + "Key"))
	if err != nil || len(text) != len(object.CustomerKey{}) {
		if !hasAlgorithm(h, prefix) && h.Get(prefix+"Key-Md5") == "" {
			return nil, nil
		}
		return nil, object.Refuse(object.ErrInvalid, "The customer-provided key must be 32 bytes, encoded in base64")
	}
	key := object.CustomerKey(text)
	if h.Get(prefix+"Key-Md5") != key.MD5() {
		return nil, object.Refuse(object.ErrInvalid, "The MD5 of the customer-provided key is missing or does not match the key")
	}
	return &key, nil
}

// tellKey sets the response headers that identify an SSE-C key, if there is one.
func tellKey(h http.Header, md5 string) {
	if md5 != "" {
		h.Set(algorithmHeader, object.KeyAlgorithm)
		h.Set(keyMD5Header, md5)
	}
}

// checkKeyUse refuses a key where the operation would store plain bytes in
// spite of it.
func (c *call) checkKeyUse() error {
	switch c.route.op {
	case "append_object", "fetch_object", "post_object", "process_image":
		if key, err := readCustomerKey(c.r.Header, ownKey); key != nil || err != nil {
			return object.Refuse(object.ErrInvalid, "This operation does not support encryption with a customer-provided key")
		}
	}
	return nil
}

// checkUploadKey refuses a key in a Complete request, which needs none, unless the upload is encrypted with it.
func (c *call) checkUploadKey(ctx context.Context, ref metadata.UploadRef) error {
	key, err := readCustomerKey(c.r.Header, ownKey)
	if key == nil {
		return err
	}
	headers, _, err := c.Objects.UploadProperties(ctx, ref)
	if err = cmp.Or(err, object.Attributes(headers).Admits(key)); err == nil {
		return nil
	}
	_, missing := c.Registry.Parts(ctx, ref, -1, 0) // an unknown upload has no headers either
	return cmp.Or(missing, err)
}

// keyOf returns the request's SSE-C key for reading o. A key without an algorithm is ignored if o needs none, because
// releases up to 0.7 stored the uploads of such a client unencrypted.
func (c *call) keyOf(o metadata.Object, prefix string) (*object.CustomerKey, error) {
	if !hasAlgorithm(c.r.Header, prefix) && !object.Attributes(o.Headers).Encrypted() {
		return nil, nil
	}
	return readCustomerKey(c.r.Header, prefix)
}

// unlock passes the request's SSE-C key to an object.
func (c *call) unlock(o *object.Reader, prefix string) error {
	key, err := c.keyOf(o.Info(), prefix)
	if err != nil {
		return err
	}
	return o.Unlock(key)
}
