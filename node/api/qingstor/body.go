package qingstor

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// payload checks what the headers say of the body and prepares it for Objects. It
// reads nothing.
func (c *call) payload() (object.Payload, error) {
	if c.body.Announced() > metadata.MaxPartSize {
		return object.Payload{}, front.ErrBodyTooLarge
	}
	digest, err := parseContentMD5(c.r.Header)
	if err != nil {
		return object.Payload{}, err
	}
	return object.Payload{Body: c.body, Size: c.body.Announced(), MD5: digest}, nil
}

// document reads a body of at most limit bytes whole, and verifies its Content-MD5. The request is
// then authorized again.
func (c *call) document(limit int64) ([]byte, error) {
	promised, err := parseContentMD5(c.r.Header)
	if err != nil {
		return nil, err
	}
	text, err := c.body.All(limit)
	if errors.Is(err, front.ErrLongDocument) {
		err = object.Refuse(errInvalidRequest, "The body is larger than %d bytes", limit)
	}
	if err == nil && promised != nil && md5.Sum(text) != *promised {
		err = object.ErrBadDigest
	}
	if err == nil {
		err = c.reauthorize(c.r.Context())
	}
	return text, err
}

// parseJSON reads a request's body, whatever its Content-Type says. Members
// that are not known are left alone, and repeated ones are refused.
func parseJSON(text []byte, v any) error {
	err := json.Unmarshal(text, v)
	if wrongType := new(json.UnmarshalTypeError); errors.As(err, &wrongType) {
		if wrongType.Field == "" {
			return object.Refuse(errInvalidRequest, "The request body has a JSON %s where another type is expected", wrongType.Value)
		}
		return object.Refuse(errInvalidRequest, "The member %q has the wrong type", wrongType.Field)
	}
	if err != nil {
		return object.Refuse(errInvalidJSON, "The request body is not valid JSON: %s", strictjson.Syntax(text))
	}
	if !strictjson.IsUnicode(text) {
		return object.Refuse(errInvalidJSON, "The request body is not valid UTF-8 text")
	}
	if err := strictjson.Exact(text, v); err != nil {
		return object.Refuse(errInvalidRequest, "The request body is not supported: %v", err)
	}
	return nil
}

// parseContentMD5 reads a digest in base64, as HTTP has it, or in hex, as some
// clients send it; nil if there is none.
func parseContentMD5(h http.Header) (*metadata.ETag, error) {
	text := h.Get("Content-Md5")
	if text == "" {
		return nil, nil
	}
	digest, err := hex.DecodeString(text)
	if len(text) != hex.EncodedLen(md5.Size) {
		digest, err = base64.StdEncoding.Strict().DecodeString(text)
	}
	if err != nil || len(digest) != md5.Size {
		return nil, object.Refuse(object.ErrBadDigest, "Content-MD5 must be an MD5 digest in base64 or hexadecimal")
	}
	return (*metadata.ETag)(digest), nil
}
