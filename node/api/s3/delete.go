package s3

import (
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const (
	maxDeletes    = 1000
	maxDeleteBody = 2 << 20
)

type deleteRequest struct {
	XMLName xml.Name `xml:"Delete"`
	Quiet   bool
	Objects []deleteItem `xml:"Object"`
}

type deleteItem struct {
	Key                          string
	VersionID                    metadata.VersionID `xml:"VersionId"`
	ETag, LastModifiedTime, Size string             // conditions
}

type deleteResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteResult"`
	Deleted []deletedItem
	Errors  []deleteError `xml:"Error"`
}

type deletedItem struct {
	Key       string
	VersionID metadata.VersionID `xml:"VersionId,omitempty"` // that the request named
	Marker    bool               `xml:"DeleteMarker,omitempty"`
	MarkerID  metadata.VersionID `xml:"DeleteMarkerVersionId,omitempty"` // that was created or removed
}

type deleteError struct {
	Key       string
	VersionID metadata.VersionID `xml:"VersionId,omitempty"`
	Code      signature.Code
	Message   string
}

func (c *call) deleteObject(ctx context.Context) error {
	if err := c.checkForcedDelete(ctx, c.addr.key); err != nil {
		return err
	}
	d := meantBy(c.r.Header).deletion(c.target())
	d.Bypass = d.VersionID != "" && c.bypasses()
	deleted, err := c.Objects.Delete(ctx, d)
	if err != nil {
		return err
	}
	c.tellDeleted(deleted)
	return c.empty(http.StatusNoContent)
}

// deletion is the request to delete an object, with a condition if a certain one is meant.
func (m meant) deletion(t object.Target) object.Delete {
	if m == (meant{}) {
		return object.Delete{Target: t}
	}
	return object.Delete{Target: t, If: m.check}
}

// deleteObjects deletes objects one by one, each with its own outcome. A key without an
// object counts as deleted.
func (c *call) deleteObjects(ctx context.Context) error {
	text, err := c.text(maxDeleteBody)
	if err != nil {
		return err
	}
	if c.body.md5 == nil && c.body.checksum == nil {
		return object.Refuse(signature.InvalidRequest, "Missing required header for this request: Content-MD5 OR x-amz-checksum-*")
	}
	var req deleteRequest
	if err := parseStrictXML(text, 7*maxDeletes, &req); err != nil {
		return err
	}
	if len(req.Objects) == 0 || len(req.Objects) > maxDeletes {
		return object.Refuse(errMalformedXML, "The request lists %d objects; it must list 1 to %d", len(req.Objects), maxDeletes)
	}
	if err := c.body.Hold(object.DeleteManyMemory(len(req.Objects))); err != nil {
		return err
	}
	deleted, outcomes := c.deleteAll(ctx, req.Objects)
	if err := object.AllClosed(outcomes); err != nil {
		return err
	}
	var result deleteResult
	for i, o := range req.Objects {
		if err := outcomes[i]; err != nil {
			row := rowOf(err)
			message, _ := wordsOf(err, row)
			result.Errors = append(result.Errors, deleteError{o.Key, o.VersionID, row.code, message})
		} else if !req.Quiet {
			item := deletedItem{Key: o.Key, VersionID: o.VersionID, Marker: deleted[i].DeleteMarker}
			if item.Marker {
				item.MarkerID = deleted[i].VersionID
			}
			result.Deleted = append(result.Deleted, item)
		}
	}
	return c.xml(result)
}

// deleteAll deletes a few objects at a time. It authorizes each key separately, because a policy can apply to
// individual keys.
func (c *call) deleteAll(ctx context.Context, objects []deleteItem) ([]metadata.Deleted, []error) {
	var check, checkBypass func(deleteItem) error
	previous := len(objects)
	bypass, _ := readFlag(c.r.Header, bypassHeader)
	deleted, outcomes := c.Objects.DeleteMany(ctx, len(objects), func(i int) (object.Delete, error) {
		if i <= previous { // a pass over the keys begins, and permissions may have changed since the last one
			c.authorizer.ForKeys(len(objects))
			check, checkBypass = c.deleteRights(policy.Needs(policy.DeleteObject, policy.S3DeleteObject)), c.deleteRights(object.BypassNeed)
		}
		previous = i
		o := objects[i]
		if err := checkKey(o.Key); err != nil {
			return object.Delete{}, err
		}
		if err := check(o); err != nil {
			return object.Delete{}, err
		}
		if err := c.checkForcedDelete(ctx, o.Key); err != nil {
			return object.Delete{}, err
		}
		d := meant{o.ETag, o.LastModifiedTime, o.Size}.deletion(object.Target{Bucket: c.bucket.Name, Key: o.Key, VersionID: o.VersionID})
		d.Bypass = bypass && o.VersionID != "" && checkBypass(o) == nil
		return d, nil
	})
	c.exchange().LogFirstFailure(c, outcomes)
	return deleted, outcomes
}
