package api

import (
	"net/http"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// maxConditionETag is the length of the longest ETag that the registry stores.
const maxConditionETag = 255

// WriteCondition parses the condition on the object that a write replaces. unsupported is the API's kind of error for
// a valid header that cannot be applied.
func WriteCondition(h http.Header, unsupported error) (metadata.Condition, error) {
	values, star, tag := h["If-Match"], metadata.IfPresent, metadata.IfETag
	if none := h["If-None-Match"]; len(none) > 0 {
		if len(values) > 0 {
			return metadata.Condition{}, object.Refuse(unsupported, "If-Match and If-None-Match together are not supported")
		}
		values, star, tag = none, metadata.IfAbsent, metadata.IfOtherETag
	}
	if len(values) == 0 {
		return metadata.Condition{}, nil
	}
	if len(values) == 1 && values[0] == "*" {
		return metadata.Condition{Kind: star}, nil
	}
	etag := object.Unquote(values[0])
	if len(values) > 1 || etag == "" || strings.ContainsAny(etag, `",`) {
		return metadata.Condition{}, object.Refuse(unsupported, "A condition on a write must be * or one entity tag")
	}
	if len(etag) > maxConditionETag {
		return metadata.Condition{}, object.Refuse(object.ErrInvalid, "An entity tag can have at most %d bytes", maxConditionETag)
	}
	return metadata.Condition{Kind: tag, ETag: etag}, nil
}
