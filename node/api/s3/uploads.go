package s3

import (
	"context"
	"encoding/xml"
	"math"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

type partList struct {
	XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListPartsResult"`
	Bucket       string
	Key          string
	UploadID     string `xml:"UploadId"`
	Initiator    user
	Owner        user
	StorageClass string
	Checksum     []element
	Marker       int `xml:"PartNumberMarker"`
	Next         int `xml:"NextPartNumberMarker"`
	MaxParts     int
	Truncated    bool       `xml:"IsTruncated"`
	Parts        []partItem `xml:"Part"`
}

type partItem struct {
	Number       layout.PartNumber `xml:"PartNumber"`
	LastModified string
	ETag         string
	Size         int64
	Checksum     []element
}

func (c *call) listParts(ctx context.Context) error {
	ref, err := c.uploadRef()
	if err != nil {
		return err
	}
	after, err := c.query.number("part-number-marker", -1, math.MaxInt32) // the QingStor API may have written a part 0
	if err != nil {
		return err
	}
	limit, err := c.query.number("max-parts", maxPage, maxPage)
	if err != nil {
		return err
	}
	u, err := c.Registry.Upload(ctx, ref)
	if err != nil {
		return err
	}
	page, err := c.Registry.Parts(ctx, ref, after, limit+1)
	if err != nil {
		return err
	}
	owner := *c.ownerOf(u.Optional)
	list := partList{
		Bucket: ref.Bucket, Key: ref.Key, UploadID: ref.ID.String(), Initiator: owner, Owner: owner,
		StorageClass: object.Attributes(u.Headers).StorageClass(), Checksum: kindOf(u.Checksum), Marker: max(0, after), MaxParts: limit,
	}
	if list.Truncated = limit > 0 && len(page.Parts) > limit; len(page.Parts) > limit {
		page.Parts = page.Parts[:limit]
	}
	for _, p := range page.Parts {
		list.Parts = append(list.Parts, partItem{p.Number, xmlTime(p.Modified), quoted(hexETag(p.ETag)), p.Size, sumOf(p.Checksum)})
		list.Next = int(p.Number)
	}
	return c.xml(list)
}

type uploadList struct {
	XMLName        xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListMultipartUploadsResult"`
	Bucket         string
	KeyMarker      string
	UploadIDMarker string `xml:"UploadIdMarker"`
	NextKey        string `xml:"NextKeyMarker"`
	NextID         string `xml:"NextUploadIdMarker"`
	Prefix         string
	Delimiter      string `xml:",omitempty"`
	MaxUploads     int
	Truncated      bool           `xml:"IsTruncated"`
	Encoding       string         `xml:"EncodingType,omitempty"`
	Uploads        []uploadItem   `xml:"Upload"`
	Prefixes       []commonPrefix `xml:"CommonPrefixes"`
}

type uploadItem struct {
	Key          string
	UploadID     string `xml:"UploadId"`
	Initiator    user
	Owner        user
	StorageClass string
	Checksum     []element
	Initiated    string
}

func (c *call) listUploads(ctx context.Context) error {
	spell, err := c.spelling()
	if err != nil {
		return err
	}
	q := metadata.ListQuery{Prefix: c.query["prefix"], Delimiter: c.query["delimiter"], Marker: c.query["key-marker"]}
	if q.Limit, err = c.query.number("max-uploads", maxPage, maxPage); err != nil {
		return err
	}
	after := c.query["upload-id-marker"]
	if q.Marker == "" {
		after = "" // means nothing without the key it belongs to
	}
	if _, err := layout.ParseUploadID(after); after != "" && err != nil {
		return object.Refuse(signature.InvalidArgument, "Invalid uploadId marker")
	}
	list := uploadList{
		Bucket: c.bucket.Name, KeyMarker: spell(q.Marker), UploadIDMarker: after, Prefix: spell(q.Prefix), Delimiter: spell(q.Delimiter),
		MaxUploads: q.Limit, Encoding: c.query["encoding-type"],
	}
	if q.Limit == 0 {
		return c.xml(list)
	}
	page, err := c.Registry.Uploads(ctx, c.bucket.Name, api.PlainPage(q), after)
	if err != nil {
		return err
	}
	for _, u := range page.Uploads {
		owner := *c.ownerOf(u.Optional)
		list.Uploads = append(list.Uploads, uploadItem{
			Key: spell(u.Key), UploadID: u.ID.String(), Initiator: owner, Owner: owner,
			StorageClass: object.Attributes(u.Headers).StorageClass(), Checksum: kindOf(u.Checksum), Initiated: xmlTime(u.Created),
		})
	}
	list.Prefixes = spell.prefixes(page.CommonPrefixes)
	list.NextKey, list.NextID, list.Truncated = spell(page.NextKey), page.NextID, page.NextKey != ""
	return c.xml(list)
}
