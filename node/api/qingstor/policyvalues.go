package qingstor

import (
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file tells the conditions of S3 policies what a request does. It uses the parsers of the
// operations and ignores their errors: an invalid value is absent, and the operation then refuses it.
// No QingStor write applies an ACL or SSE-S3, so those keys are absent.

// Value implements policy.Values. The operation is parsed only if a condition asks.
func (c *call) Value(key policy.Key) (value string, ok bool, err error) {
	if err := c.loadOperation(); err != nil {
		return "", false, err
	}
	return c.operation.Value(key)
}

// RequestTags implements policy.Values.
func (c *call) RequestTags() (metadata.Tags, error) {
	if err := c.loadOperation(); err != nil {
		return nil, err
	}
	return c.operation.Tags, nil
}

func (c *call) loadOperation() (err error) {
	if c.operation == nil {
		c.operation, err = c.parseOperation()
	}
	return err
}

// newOperation returns the values that hold for every check of the request.
func (c *call) newOperation() *api.Operation {
	op := api.NewOperation(c.r)
	op.Set(policy.KeyRequestedRegion, c.Region)
	op.Set(policy.KeyContentSHA256, "UNSIGNED-PAYLOAD") // no QingStor signature covers a SHA-256
	return op
}

// newWrite returns the values of a write that creates an object, and takes its storage class from h.
func (c *call) newWrite(h http.Header) *api.Operation {
	op := c.newOperation()
	op.SetCreates(true)
	class, _ := readStorageClass(h)
	op.Set(policy.KeyStorageClass, class)
	return op
}

// parseOperation returns the values of the request on its own bucket or key.
func (c *call) parseOperation() (*api.Operation, error) {
	op, h := c.newOperation(), c.r.Header
	switch c.route.op {
	case "get_object_version", "head_object_version", "delete_object_version":
		op.Set(policy.KeyVersionID, string(c.version()))
	case "list_objects", "list_multipart_uploads", "list_object_versions":
		op.SetListing(c.query.lookup)
		pageSize := defaultKeys
		if c.route.action == policy.ListVersions {
			pageSize = defaultVersions
		}
		if limit, err := c.query.limit(pageSize, maxKeys); err == nil && c.query.has("limit") {
			op.Set(policy.KeyMaxKeys, strconv.Itoa(limit))
		}
	case "put_object", "copy_object", "initiate_multipart_upload":
		op = c.newWrite(h)
		op.SetCreates(c.route.action != policy.CreateUpload)
		if key, _ := readCustomerKey(h, ownKey); key != nil {
			op.Set(policy.KeySSECustomerAlgorithm, object.KeyAlgorithm)
		}
		if c.route.header == copySource {
			op.SetDirective(strings.ToUpper(h.Get("X-Qs-Metadata-Directive")))
		}
	case "fetch_object":
		op = c.newWrite(h)
	case "append_object":
		if position, _ := decimal[int64](c.query.get("position"), math.MaxInt64); position > 0 {
			h = nil // only the first append applies headers
		}
		op = c.newWrite(h)
	case "move_object":
		op = c.newWrite(nil)
		op.SetDirective("")
	case "upload_part", "copy_part", "complete_multipart_upload":
		op.SetCreates(c.route.action == policy.CompleteUpload)
		if err := op.InheritUpload(c.r.Context(), c.Objects, c.target(), c.query.get("upload_id")); err != nil {
			return nil, err
		}
	}
	if c.route.heeded() != nil {
		op.SetCondition(writeCondition(h))
	}
	if c.route.action == policy.DeleteObject { // here * counts too
		op.Set(policy.KeyIfMatch, object.Unquote(h.Get(ifMatch)))
	}
	if c.route.header == copySource || c.route.header == moveSource {
		if names, err := c.sources(h.Get(c.route.header)); err == nil {
			op.SetSource(names[0])
		}
	}
	return op, nil
}
