package s3

import (
	"context"
	"encoding/xml"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// maxPage is both the default and the most entries of one page of a list.
const maxPage = 1000

// objectList is the response of ListObjects and ListObjectsV2. Each sets only its own elements.
type objectList struct {
	XMLName   xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListBucketResult"`
	Name      string
	Prefix    string
	Marker    *string `xml:",omitempty"`
	Next      string  `xml:"NextMarker,omitempty"`
	KeyCount  *int    `xml:",omitempty"`
	MaxKeys   int
	Delimiter string  `xml:",omitempty"`
	Truncated bool    `xml:"IsTruncated"`
	Token     *string `xml:"ContinuationToken,omitempty"`
	NextToken string  `xml:"NextContinuationToken,omitempty"`
	After     string  `xml:"StartAfter,omitempty"`
	Encoding  string  `xml:"EncodingType,omitempty"`
	Contents  []objectItem
	Prefixes  []commonPrefix `xml:"CommonPrefixes"`
}

type objectItem struct {
	Key               string
	LastModified      string
	ETag              string
	Size              int64
	StorageClass      string
	ChecksumAlgorithm string `xml:",omitempty"`
	ChecksumType      string `xml:",omitempty"`
	Owner             *user  `xml:",omitempty"`
	objectDetails
}

type commonPrefix struct{ Prefix string }

// spelling is how a list writes keys.
type spelling func(string) string

// spelling is what encoding-type asks for. Without it, characters that XML cannot represent become U+FFFD.
func (c *call) spelling() (spelling, error) {
	switch c.query["encoding-type"] {
	case "":
		return func(s string) string { return s }, nil
	case "url":
		return func(s string) string { return encodedKey.Replace(url.QueryEscape(s)) }, nil
	}
	return nil, object.Refuse(signature.InvalidArgument, "Invalid Encoding Method specified in Request")
}

// encodedKey adjusts URL query encoding so that clients decode the same key whether or not they read a plus as a space.
var encodedKey = strings.NewReplacer("+", "%20", "%2F", "/")

func (s spelling) prefixes(list []string) (all []commonPrefix) {
	for _, prefix := range list {
		all = append(all, commonPrefix{s(prefix)})
	}
	return all
}

func (c *call) listObjects(ctx context.Context) error {
	marker := c.query["marker"]
	list, next, err := c.objects(ctx, marker, true)
	if err != nil {
		return err
	}
	spell, _ := c.spelling()
	marker = spell(marker)
	list.Marker = &marker
	if list.Delimiter != "" { // else clients go on after the last key
		list.Next = spell(next)
	}
	return c.list(&list)
}

func (c *call) listObjectsV2(ctx context.Context) error {
	if c.query["list-type"] != "2" {
		return object.Refuse(signature.InvalidArgument, "Invalid list-type")
	}
	after := c.query["start-after"]
	given, has := c.query["continuation-token"]
	if given != "" {
		var err error
		if after, err = readToken(given); err != nil {
			return err
		}
	}
	list, next, err := c.objects(ctx, after, c.query["fetch-owner"] == "true")
	if err != nil {
		return err
	}
	if has {
		list.Token = &given
	}
	if next != "" {
		list.NextToken = token(next)
	}
	spell, _ := c.spelling()
	list.After = spell(c.query["start-after"])
	list.KeyCount = new(len(list.Contents) + len(list.Prefixes))
	return c.list(&list)
}

// objects is a page of the bucket, and the last key or prefix of it if more follow.
func (c *call) objects(ctx context.Context, after string, owners bool) (list objectList, next string, err error) {
	q, spell, err := c.listQuery(after)
	if err != nil {
		return list, "", err
	}
	list = objectList{
		Name: c.bucket.Name, Prefix: spell(q.Prefix), Delimiter: spell(q.Delimiter), MaxKeys: q.Limit, Encoding: c.query["encoding-type"],
	}
	if q.Limit == 0 {
		return list, "", nil
	}
	page, details, err := c.objectPage(ctx, q)
	if err != nil {
		return list, "", err
	}
	list.Contents = make([]objectItem, 0, len(page.Objects))
	for i := range page.Objects {
		list.Contents = append(list.Contents, c.listed(&page.Objects[i], spell, owners))
	}
	for i, d := range details {
		list.Contents[i].objectDetails = d
	}
	list.Prefixes = spell.prefixes(page.CommonPrefixes)
	list.Truncated = page.Next != ""
	return list, page.Next, nil
}

// listQuery reads the parameters that listings of objects and of versions share.
func (c *call) listQuery(after string) (q metadata.ListQuery, spell spelling, err error) {
	if spell, err = c.spelling(); err != nil {
		return q, nil, err
	}
	q = metadata.ListQuery{Prefix: c.query["prefix"], Delimiter: c.query["delimiter"], Marker: after}
	q.Limit, err = c.query.number("max-keys", maxPage, maxPage)
	return q, spell, err
}

// listed returns the entry of an object in a listing.
func (c *call) listed(o *metadata.Object, spell spelling, owner bool) objectItem {
	item := objectItem{
		Key: spell(o.Key), LastModified: xmlTime(o.Modified), ETag: quoted(o.ETag), Size: o.Size,
		StorageClass: object.Attributes(o.Headers).StorageClass(),
	}
	if o.Checksum.Algorithm != 0 {
		item.ChecksumAlgorithm, item.ChecksumType = o.Checksum.Algorithm.String(), typeOf(o.Checksum)
	}
	if owner {
		item.Owner = c.ownerOf(o.Optional)
	}
	return item
}
