package s3

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"math"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

type user struct {
	ID          string
	DisplayName string
}

func userOf(id string) user { return user{id, id} }

// ownerOf is who wrote an object of the bucket, or began an upload.
func (c *call) ownerOf(o metadata.Optional) *user {
	return new(userOf(cmp.Or(o.Owner, c.bucket.Owner)))
}

type bucketList struct {
	XMLName xml.Name     `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListAllMyBucketsResult"`
	Owner   user         `xml:"Owner"`
	Buckets []bucketItem `xml:"Buckets>Bucket"`
	Next    string       `xml:"ContinuationToken,omitempty"`
	Prefix  string       `xml:"Prefix,omitempty"`
}

type bucketItem struct {
	Name    string
	Created string `xml:"CreationDate"`
	Region  string `xml:"BucketRegion"`
}

// listBuckets returns the buckets that the caller owns or was granted: all of them, unless it asks for pages.
func (c *call) listBuckets(ctx context.Context) error {
	most, err := c.query.number("max-buckets", math.MaxInt, math.MaxInt)
	if err != nil {
		return err
	}
	after, err := readToken(c.query["continuation-token"])
	if err != nil {
		return err
	}
	if err := api.ReserveBucketList(ctx, c.body.Body, c.Memory, c.Registry.TableMemory(metadata.AllBuckets)); err != nil {
		return err
	}
	list := bucketList{Owner: userOf(c.caller.Owner), Buckets: []bucketItem{}, Prefix: c.query["prefix"]}
	named := func(name string) bool { return strings.HasPrefix(name, list.Prefix) && name > after }
	buckets, count, err := c.authorizer.Buckets(ctx, c.subject(), metadata.BucketQuery{Named: named, Limit: most})
	if err != nil {
		return err
	}
	for _, b := range buckets {
		list.Buckets = append(list.Buckets, bucketItem{b.Name, xmlTime(b.Created), c.Region})
		after = b.Name
	}
	if count > len(buckets) {
		list.Next = token(after)
	}
	return c.xml(list)
}

// A token holds the position of the next page of a listing, and is valid on every node.
const tokenVersion = 1

func token(after string) string {
	return base64.RawURLEncoding.EncodeToString(append([]byte{tokenVersion}, after...))
}

// readToken reads a token; an empty one is none.
func readToken(s string) (after string, err error) {
	if s == "" {
		return "", nil
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) == 0 || b[0] != tokenVersion {
		return "", object.Refuse(signature.InvalidArgument, "The continuation token provided is incorrect")
	}
	return string(b[1:]), nil
}

type location struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LocationConstraint"`
	Region  string   `xml:",chardata"`
}

// getLocation returns the region. S3 writes us-east-1 as an empty element.
func (c *call) getLocation(context.Context) error {
	if c.Region == signature.DefaultRegion {
		return c.xml(location{})
	}
	return c.xml(location{Region: c.Region})
}

// createBucket creates a bucket. It ignores the requested region.
func (c *call) createBucket(ctx context.Context) error {
	name := c.addr.bucket
	if !iam.IsBucketName(name) {
		return errInvalidBucketName
	}
	settings, err := c.initialSettings(ctx)
	if err != nil {
		return err
	}
	tags, err := c.readConfiguration()
	if err != nil {
		return err
	}
	if len(tags) > 0 {
		need := policy.CreateBucket.Need().OrAny(policy.S3TagResource, policy.S3PutBucketTagging)
		if err := api.Checker(c.check).CreateBucket(c, need, name); err != nil {
			return err
		}
	}
	locked, _ := readFlag(c.r.Header, lockBucketHeader) // checkLockHeaders has validated it
	err = c.Objects.CreateBucketAs(ctx, c.caller, name, locked)
	if errors.Is(err, metadata.ErrBucketExists) {
		if b, found := c.Registry.Bucket(ctx, name); found == nil && (b.Owner == c.caller.Owner || b.Owner == c.caller.BucketOwner()) {
			return errBucketOwnedByYou
		}
	}
	for _, s := range settings {
		if err == nil {
			err = c.Objects.PutSetting(ctx, s)
		}
	}
	if err == nil && len(tags) > 0 {
		err = c.keepTags(ctx, name, tags)
	}
	if err != nil {
		return err
	}
	c.w.Header().Set("Location", "/"+name)
	return c.empty(http.StatusOK)
}

// readConfiguration reads the tags that a new bucket is to have.
func (c *call) readConfiguration() ([]tag, error) {
	text, err := c.text(maxSettingBody)
	if err != nil || len(text) == 0 {
		return nil, err
	}
	var wanted struct {
		XMLName xml.Name `xml:"CreateBucketConfiguration"`
		Region  string   `xml:"LocationConstraint"` // any region is accepted
		Tags    []tag    `xml:"Tags>Tag"`
	}
	if err := parseStrictXML(text, maxSettingElements, &wanted); err != nil {
		return nil, err
	}
	return wanted.Tags, checkTags(wanted.Tags, maxBucketTags)
}

// maxSettingBody bounds the document of a bucket.
const maxSettingBody = 2 * metadata.MaxRulesSize

// headBucket only has to confirm that the bucket still exists.
func (c *call) headBucket(ctx context.Context) error {
	_, err := c.Registry.Bucket(ctx, c.bucket.Name)
	return api.Empty(c.w, http.StatusOK, err)
}

// deleteBucket also aborts the uploads of a bucket without objects, because clients that empty a bucket do not look for
// uploads.
func (c *call) deleteBucket(ctx context.Context) error {
	return api.Empty(c.w, http.StatusNoContent, c.Objects.DeleteBucket(ctx, object.DeleteBucket{Name: c.bucket.Name, AbortUploads: true}))
}
