package qingstor

import (
	"encoding/base64"
	"net/http"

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

// readCustomerKey returns the request's SSE-C key, or nil if it has none. A key without an algorithm is ignored,
// because some clients send one for plain uploads.
func readCustomerKey(h http.Header, prefix string) (*object.CustomerKey, error) {
	algorithm, given := h[prefix+"Algorithm"]
	if !given {
		return nil, nil
	}
	if algorithm[0] != object.KeyAlgorithm {
		return nil, object.Refuse(object.ErrInvalid, "The algorithm of a customer-provided key must be %s", object.KeyAlgorithm)
	}
	text, err := base64.StdEncoding.Strict().DecodeString(h.Get(prefix + "Key"))
	if err != nil || len(text) != len(object.CustomerKey{}) {
		return nil, object.Refuse(object.ErrInvalid, "The customer-provided key must be 32 bytes, encoded in base64")
	}
	key := object.CustomerKey(text)
	if h.Get(prefix+"Key-Md5") != key.MD5() {
		return nil, object.Refuse(object.ErrInvalid, "The MD5 of the customer-provided key does not match the key")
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
		if len(c.r.Header[ownKey+"Algorithm"]) > 0 {
			return object.Refuse(object.ErrInvalid, "This operation does not support encryption with a customer-provided key")
		}
	}
	return nil
}

// unlock passes the request's SSE-C key to an object.
func (c *call) unlock(o *object.Reader, prefix string) error {
	key, err := readCustomerKey(c.r.Header, prefix)
	if err != nil {
		return err
	}
	return o.Unlock(key)
}
