package s3

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// The prefixes of the three SSE-C headers.
const (
	ownKey    = "X-Amz-Server-Side-Encryption-Customer-"
	sourceKey = copySource + "-Server-Side-Encryption-Customer-"
)

// requestedSSE returns the server-side encryption that the request asks for. checkEncryption has validated it,
// unless the request is still being authorized.
func (c *call) requestedSSE() sse.Mode {
	m, _ := sse.FromHeader(c.r.Header)
	return m
}

// sseError translates an error of sse.Mode.Validate, which may be nil.
func sseError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sse.ErrAlgorithm):
		return errInvalidEncryption
	case errors.Is(err, sse.ErrUnsupported):
		return object.Refuse(signature.NotImplemented, "Invalid encryption: %v", err)
	}
	return object.Refuse(signature.InvalidArgument, "Invalid encryption: %v", err)
}

// checkEncryption refuses encryption headers that are invalid, or that the operation would not apply.
func (c *call) checkEncryption() error {
	m, err := sse.FromHeader(c.r.Header)
	switch {
	case err != nil:
		return sseError(err)
	case m.Encrypts() && c.r.Header.Get(ownKey+"Algorithm") != "":
		return object.Refuse(signature.InvalidArgument, "Server Side Encryption with Customer provided key is incompatible with the encryption method specified")
	case m.IsKMS() && !c.describesObject() && c.route.action != policy.UploadPart && c.route.action != policy.CompleteUpload:
		return object.Refuse(signature.InvalidArgument, "The header x-amz-server-side-encryption is not supported for this operation")
	}
	return nil
}

// checkUploadSSE refuses a request on an upload if it asks for an encryption that the upload does not have.
func (c *call) checkUploadSSE(dataKey []byte) error {
	switch m := sse.Of(dataKey); {
	case m.Satisfies(c.requestedSSE()):
		return nil
	case m.Encrypts():
		return object.Refuse(signature.InvalidRequest, "The upload was started with another type of encryption, KMS key or encryption context")
	}
	return object.Refuse(signature.InvalidRequest, "The upload was started without server-side encryption")
}

// tellEncryption sets the response headers that describe the encryption of a stored object or upload.
func (c *call) tellEncryption(ctx context.Context, kept metadata.Headers, dataKey []byte) {
	c.tellSSE(ctx, c.w.Header(), sse.Of(dataKey))
	tellKey(c.w.Header(), object.Attributes(kept).KeyMD5())
}

// tellSSE sets the headers for what the caller may see of m. The encryption context is returned only to the
// request that has sent it.
func (c *call) tellSSE(ctx context.Context, h http.Header, m sse.Mode) {
	visible := c.Objects.VisibleSSE(ctx, m)
	if m.Context != "" && m.Context == c.requestedSSE().Context {
		visible.Context = m.Context
	}
	visible.SetHeader(h)
}

// readCustomerKey returns the request's SSE-C key, or nil if it has none.
func readCustomerKey(h http.Header, prefix string) (*object.CustomerKey, error) {
	algorithm, text, md5 := h.Get(prefix+"Algorithm"), h.Get(prefix+"Key"), h.Get(prefix+"Key-Md5")
	switch {
	case algorithm == "" && text == "" && md5 == "":
		return nil, nil
	case algorithm == "" || text == "" || md5 == "":
		return nil, object.Refuse(signature.InvalidArgument, "SSE-C requires the algorithm, the key and the MD5 of the key")
	case algorithm != object.KeyAlgorithm:
		return nil, errInvalidEncryption
	}
	bytes, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || len(bytes) != len(object.CustomerKey{}) {
		return nil, object.Refuse(signature.InvalidArgument, "The secret key was invalid for the specified algorithm.")
	}
	key := object.CustomerKey(bytes)
	if md5 != key.MD5() {
		return nil, object.Refuse(signature.InvalidArgument, "The calculated MD5 hash of the key did not match the hash that was provided.")
	}
	return &key, nil
}

// tellKey sets the response headers that identify an SSE-C key, if there is one.
func tellKey(h http.Header, md5 string) {
	if md5 != "" {
		h.Set(ownKey+"Algorithm", object.KeyAlgorithm)
		h.Set(ownKey+"Key-Md5", md5)
	}
}

// admit checks that an SSE-C key, which may be nil, matches the object's encryption. Only a wrong key is a permission
// error.
func admit(o metadata.Object, key *object.CustomerKey) error {
	kept := object.Attributes(o.Headers)
	switch encrypted := kept.Encrypted(); {
	case encrypted && key == nil:
		return object.Refuse(signature.InvalidRequest, "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.")
	case !encrypted && key != nil:
		return object.Refuse(signature.InvalidRequest, "The encryption parameters are not applicable to this object.")
	}
	return kept.Admits(key)
}

// keyOf returns the request's SSE-C key, which must match the object. It returns nil for an object without SSE-C.
func (c *call) keyOf(o metadata.Object, prefix string) (*object.CustomerKey, error) {
	key, err := readCustomerKey(c.r.Header, prefix)
	if err != nil {
		return nil, err
	}
	return key, admit(o, key)
}

// unlock passes the request's SSE-C key to an object.
func (c *call) unlock(o *object.Reader, prefix string) error {
	key, err := c.keyOf(o.Info(), prefix)
	if err != nil {
		return err
	}
	return o.Unlock(key)
}
