package s3

import (
	"cmp"
	"context"
	"encoding/xml"

	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/s3/signature"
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
	VersionID                    string `xml:"VersionId"`
	ETag, LastModifiedTime, Size string // conditions
}

type deleteResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteResult"`
	Deleted []deletedItem
	Errors  []deleteError `xml:"Error"`
}

type deletedItem struct {
	Key       string
	VersionID string `xml:"VersionId,omitempty"`
}

type deleteError struct {
	Key     string
	Code    signature.Code
	Message string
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
	outcomes := c.deleteAll(ctx, req.Objects)
	var result deleteResult
	for i, o := range req.Objects {
		if err := outcomes[i]; err != nil {
			row := rowOf(err)
			message, _ := wordsOf(err, row)
			result.Errors = append(result.Errors, deleteError{o.Key, row.code, message})
		} else if !req.Quiet {
			result.Deleted = append(result.Deleted, deletedItem{o.Key, o.VersionID})
		}
	}
	return c.xml(result)
}

// deleteAll deletes a few at a time. Policies speak of keys, so each is judged.
func (c *call) deleteAll(ctx context.Context, objects []deleteItem) []error {
	c.judge.ForKeys(len(objects))
	check := c.deleteRights()
	_, outcomes := c.Objects.DeleteMany(ctx, len(objects), func(i int) (object.Delete, error) {
		o := objects[i]
		if err := cmp.Or(checkKey(o.Key), o.unsupported()); err != nil {
			return object.Delete{}, err
		}
		return meant{o.ETag, o.LastModifiedTime, o.Size}.deletion(object.Target{Bucket: c.bucket.Name, Key: o.Key}), check(o)
	})
	c.exchange().LogFirstFailure(c, outcomes)
	return outcomes
}

// unsupported refuses what would delete something else.
func (o deleteItem) unsupported() error {
	if o.VersionID != "" && o.VersionID != "null" {
		return errNoSuchVersion
	}
	return nil
}
