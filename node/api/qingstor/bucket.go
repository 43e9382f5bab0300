package qingstor

import (
	"context"
	"math"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// Pages of List Buckets.
const (
	defaultBuckets = 200
	maxBuckets     = 1000
)

type locationList struct {
	Locations []locationItem `json:"locations"`
}

type locationItem struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Endpoint string `json:"endpoint"` // a host, with its port if that is unusual
}

// listLocations returns the only zone, which has the same name in every language. The zone has its own host name if the
// base domain can have subdomains.
func (c *call) listLocations(context.Context) error {
	base, endpoint := c.addr.base, c.r.Host
	if base == "" && len(c.bases) > 0 {
		base = c.bases[0]
	}
	if base != "" && !front.IsIP(base) {
		endpoint = c.zoneHost(base)
	}
	return c.json(http.StatusOK, locationList{[]locationItem{{c.Zone, c.Zone, endpoint}}})
}

type bucketList struct {
	Count   int          `json:"count"`
	Buckets []bucketItem `json:"buckets"`
}

type bucketItem struct {
	Name     string `json:"name"`
	Location string `json:"location"`
	URL      string `json:"url"`
	Created  string `json:"created"`
}

// listBuckets returns one page of the caller's buckets and their total number, which tells clients when to stop. It
// omits names that only S3 allows, because clients fail on them. A request for another zone gets an empty list.
func (c *call) listBuckets(ctx context.Context) error {
	offset, err := c.query.number("offset", 0, math.MaxInt32)
	if err != nil {
		return err
	}
	limit, err := c.query.limit(defaultBuckets, maxBuckets)
	if err != nil {
		return err
	}
	list := bucketList{Buckets: []bucketItem{}}
	if location := c.r.Header.Get("Location"); location != "" && location != c.Zone {
		return c.json(http.StatusOK, list)
	}
	buckets, count, err := c.authorizer.Buckets(ctx, c.subject(), metadata.BucketQuery{Named: validBucketName, Offset: offset, Limit: limit})
	if err != nil {
		return err
	}
	list.Count = count
	for _, b := range buckets {
		list.Buckets = append(list.Buckets, c.bucketItem(b))
	}
	return c.json(http.StatusOK, list)
}

func (c *call) bucketItem(b metadata.Bucket) bucketItem {
	return bucketItem{
		Name:     b.Name,
		Location: c.Zone,
		URL:      c.bucketURL(b.Name),
		Created:  b.Created.UTC().Format(timeSeconds),
	}
}

// bucketURL is a URL of a bucket as the client may use it.
func (c *call) bucketURL(name string) string {
	if len(c.BaseDomains) == 0 {
		return c.TrustedProxies.Scheme(c.r) + "://" + c.r.Host + "/" + name
	}
	return c.TrustedProxies.Scheme(c.r) + "://" + name + "." + c.Zone + "." + strings.TrimPrefix(c.BaseDomains[0], "*.")
}

func (c *call) putBucket(ctx context.Context) error {
	if !validBucketName(c.addr.bucket) {
		return object.Refuse(errInvalidBucketName, "A bucket name must have 6 to 63 lowercase letters, digits or hyphens, and must not start or end with a hyphen")
	}
	return api.Empty(c.w, http.StatusCreated, c.Objects.CreateBucketAs(ctx, c.caller, c.addr.bucket, false))
}

// headBucket only responds, because the bucket's existence and the caller's permission are already checked.
func (c *call) headBucket(ctx context.Context) error {
	_, err := c.Registry.Bucket(ctx, c.bucket.Name)
	return api.Empty(c.w, http.StatusOK, err)
}

type bucketStats struct {
	bucketItem
	Status string `json:"status"`
	Count  int64  `json:"count"`
	Size   int64  `json:"size"`
}

// getBucketStats says how much a bucket holds; unfinished uploads do not count.
func (c *call) getBucketStats(ctx context.Context) error {
	usage, err := c.Registry.Usage(ctx, c.bucket.Name)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, bucketStats{
		bucketItem: c.bucketItem(c.bucket.Bucket), Status: "active", Count: usage.Objects, Size: usage.Bytes,
	})
}

func (c *call) deleteBucket(ctx context.Context) error {
	return api.Empty(c.w, http.StatusNoContent, c.Objects.DeleteBucket(ctx, object.DeleteBucket{Name: c.bucket.Name}))
}
