package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// The headers that make a write depend on the existing object.
const (
	ifMatch         = "If-Match"
	ifNoneMatch     = "If-None-Match"
	ifMatchModified = "X-Amz-If-Match-Last-Modified-Time"
	ifMatchSize     = "X-Amz-If-Match-Size"
)

// heeded lists the conditions that each write operation supports.
var heeded = map[string][]string{
	"PutObject":               {ifMatch, ifNoneMatch},
	"RenameObject":            {ifMatch, ifNoneMatch},
	"CopyObject":              {ifMatch, ifNoneMatch},
	"CreateMultipartUpload":   {ifMatch, ifNoneMatch},
	"CompleteMultipartUpload": {ifMatch, ifNoneMatch},
	"DeleteObject":            {ifMatch, ifMatchModified, ifMatchSize},
}

// replaces parses the conditions on the object that the request replaces.
func (c *call) replaces() (metadata.Condition, error) {
	return api.WriteCondition(c.r.Header, signature.NotImplemented)
}

// nameCondition adds the header to a 412 from the registry. A request has only one condition.
func (c *call) nameCondition(err error) error {
	if named := new(detailedError); !errors.Is(err, object.ErrPrecondition) || errors.As(err, &named) {
		return err
	}
	if c.r.Header[ifNoneMatch] != nil {
		return conditionFailed(ifNoneMatch)
	}
	return conditionFailed(ifMatch)
}

// conditionHeaders maps each kind of condition to the header that asks for it.
var conditionHeaders = map[metadata.ConditionKind]string{
	metadata.IfPresent: ifMatch, metadata.IfETag: ifMatch, metadata.IfAbsent: ifNoneMatch, metadata.IfOtherETag: ifNoneMatch,
}

// nameUploadCondition is nameCondition for a Complete, whose upload may have a condition too. The registry does not
// say which of two conditions failed, so the response names a header only if there is no doubt.
func (c *call) nameUploadCondition(ctx context.Context, complete metadata.CompleteUpload, err error) error {
	if !errors.Is(err, object.ErrPrecondition) {
		return err
	}
	u, lookupErr := c.Registry.UploadOpen(ctx, complete.UploadRef)
	sent, stored := conditionHeaders[complete.If.Kind], conditionHeaders[u.UploadIf.Kind]
	if lookupErr != nil || sent != "" && stored != "" && sent != stored {
		return &detailedError{error: err}
	}
	return conditionFailed(cmp.Or(sent, stored))
}

// decidingHeader returns the header that made the conditions of a read fail or, for
// object.Fresh, report an unchanged object. ETags take precedence over dates.
func decidingHeader(conditions object.Conditions, result object.Judgement) string {
	tags, byTag, byDate := conditions.Match, ifMatch, "If-Unmodified-Since"
	if result == object.Fresh {
		tags, byTag, byDate = conditions.NoneMatch, ifNoneMatch, "If-Modified-Since"
	}
	if len(tags) > 0 && tags[0] != "" {
		return byTag
	}
	return byDate
}

// meant holds the conditions of a conditional delete. An empty field was not given.
type meant struct{ etag, modified, size string }

func meantBy(h http.Header) meant {
	return meant{h.Get(ifMatch), h.Get(ifMatchModified), h.Get(ifMatchSize)}
}

// check returns nil if o matches the ETag, size and modification time that the client gave.
func (m meant) check(o metadata.Object) error {
	if m.etag != "" && m.etag != "*" && object.Unquote(m.etag) != o.ETag {
		return conditionFailed(ifMatch)
	}
	if m.size != "" {
		size, err := strconv.ParseInt(m.size, 10, 64)
		if err != nil {
			return object.Refuse(signature.InvalidArgument, "The size in a condition is not a number")
		}
		if size != o.Size {
			return conditionFailed(strings.ToLower(ifMatchSize))
		}
	}
	if m.modified != "" {
		at, err := http.ParseTime(m.modified)
		if err != nil {
			at, err = time.Parse(time.RFC3339, m.modified)
		}
		if err != nil {
			return object.Refuse(signature.InvalidArgument, "The time in a condition is not a date")
		}
		if !at.Truncate(time.Second).Equal(o.Modified.Truncate(time.Second)) {
			return conditionFailed(strings.ToLower(ifMatchModified))
		}
	}
	return nil
}
