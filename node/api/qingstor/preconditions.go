package qingstor

import (
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// The headers that make a write depend on the existing object.
const (
	ifMatch           = "If-Match"
	ifNoneMatch       = "If-None-Match"
	ifUnmodifiedSince = "If-Unmodified-Since"
)

// heeded returns the conditions that a write or delete supports.
func (r *route) heeded() []string {
	switch r.op {
	case "put_object", "post_object", "copy_object", "move_object", "fetch_object", "append_object",
		"initiate_multipart_upload", "complete_multipart_upload":
		return []string{ifMatch, ifNoneMatch}
	case "delete_object", "delete_object_version":
		return []string{ifMatch}
	}
	return nil
}

// checkWriteConditions refuses a condition that is malformed, or that the operation would ignore.
func (c *call) checkWriteConditions(h http.Header) error {
	if api.Reads(c.r) {
		return nil
	}
	for _, name := range []string{ifMatch, ifNoneMatch, ifUnmodifiedSince} {
		if h[name] != nil && !slices.Contains(c.route.heeded(), name) {
			return object.Refuse(errNotImplemented, "The header %s is not supported for this operation", strings.ToLower(name))
		}
	}
	_, err := api.WriteCondition(h, errNotImplemented)
	return err
}

// writeCondition returns the condition on the object that a request replaces or deletes. checkWriteConditions has
// validated it, unless the request is still being authorized.
func writeCondition(h http.Header) metadata.Condition {
	condition, _ := api.WriteCondition(h, errNotImplemented)
	return condition
}
