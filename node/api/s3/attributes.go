package s3

import (
	"context"
	"encoding/xml"
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

type attributes struct {
	XMLName      xml.Name      `xml:"http://s3.amazonaws.com/doc/2006-03-01/ GetObjectAttributesResponse"`
	ETag         string        `xml:",omitempty"`
	Checksum     *objectSum    `xml:",omitempty"`
	Parts        *objectPieces `xml:"ObjectParts"`
	StorageClass string        `xml:",omitempty"`
	Size         *int64        `xml:"ObjectSize"`
}

type objectSum struct{ Inner []element }

// objectPieces is a page of the parts of an object.
type objectPieces struct {
	Total     int `xml:"PartsCount"`
	Marker    int `xml:"PartNumberMarker"`
	Next      int `xml:"NextPartNumberMarker"`
	MaxParts  int
	Truncated bool          `xml:"IsTruncated"`
	Parts     []objectPiece `xml:"Part"`
}

type objectPiece struct {
	Number   int `xml:"PartNumber"`
	Size     int64
	Checksum []element
}

// getAttributes returns the requested attributes of an object. In this response, S3 does not quote the ETag.
func (c *call) getAttributes(ctx context.Context) error {
	wanted := strings.Split(strings.Join(c.r.Header["X-Amz-Object-Attributes"], ","), ",")
	var parts metadata.PartList
	o, err := c.Objects.Stat(ctx, c.target())
	if err == nil && inParts(o) && strings.Contains(strings.Join(wanted, ","), "ObjectParts") {
		o, parts, err = c.Objects.StatStoredParts(ctx, c.target())
	}
	if err != nil {
		return err
	}
	if _, err := c.keyOf(o, ownKey); err != nil {
		return err
	}
	var answer attributes
	for _, name := range wanted {
		switch strings.TrimSpace(name) {
		case "ETag":
			answer.ETag = o.ETag
		case "Checksum":
			if hasSum(o.Checksum) {
				answer.Checksum = &objectSum{sumOfObject(o)}
			}
		case "ObjectParts":
			if inParts(o) {
				answer.Parts, err = c.pieces(&parts, o.Parts)
			}
		case "StorageClass":
			answer.StorageClass = object.Attributes(o.Headers).StorageClass()
		case "ObjectSize":
			answer.Size = &o.Size
		default:
			err = object.Refuse(signature.InvalidArgument, "Invalid attribute name specified.")
		}
		if err != nil {
			return err
		}
	}
	c.tellVersion(o)
	c.w.Header().Set("Last-Modified", httpTime(o.Modified))
	return c.xml(answer)
}

// inParts reports whether an object was not put in one piece.
func inParts(o metadata.Object) bool { return strings.Contains(o.ETag, "-") }

// pieces returns the page of parts that the headers select. Parts are numbered by position, as in a GET with a part
// number.
func (c *call) pieces(parts *metadata.PartList, count int) (*objectPieces, error) {
	paging := query{"x-amz-part-number-marker": c.r.Header.Get("X-Amz-Part-Number-Marker"), "x-amz-max-parts": c.r.Header.Get("X-Amz-Max-Parts")}
	after, err := paging.number("x-amz-part-number-marker", 0, count)
	if err != nil {
		return nil, err
	}
	limit, err := paging.number("x-amz-max-parts", maxPage, maxPage)
	if err != nil {
		return nil, err
	}
	end := min(after+limit, count)
	page := objectPieces{Total: count, Marker: after, Next: end, MaxParts: limit, Truncated: limit > 0 && end < count}
	for n := after + 1; n <= end; n++ {
		run, err := parts.Run(metadata.PartSelection{Nth: n})
		if err != nil {
			return nil, err
		}
		if len(run.Parts) == 0 {
			return nil, fmt.Errorf("the record of part %d of %d is missing", n, count)
		}
		page.Parts = append(page.Parts, objectPiece{n, run.Parts[0].Size, sumOf(run.Parts[0].Checksum)})
	}
	return &page, nil
}
