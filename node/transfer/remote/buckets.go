package remote

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// Limits of a list of buckets.
const (
	maxBuckets     = 10_000
	maxBucketPages = 1000
	maxBucketName  = 255
)

// BucketList is the result of ListBuckets.
type BucketList struct {
	Owner string   // the display name
	Names []string // sorted
}

// ListBuckets returns all buckets of the store that the credentials may see.
func (c *Client) ListBuckets(ctx context.Context) (BucketList, error) {
	store := *c
	store.bucket = ""
	var names []string
	query := url.Values{}
	for range maxBucketPages {
		var page struct {
			XMLName           xml.Name `xml:"ListAllMyBucketsResult"`
			Owner             string   `xml:"Owner>DisplayName"`
			Names             []string `xml:"Buckets>Bucket>Name"`
			ContinuationToken string
			IsTruncated       bool
		}
		if err := store.XML(ctx, Request{Method: http.MethodGet, Query: query}, &page); err != nil {
			return BucketList{}, err
		}
		switch names = append(names, page.Names...); {
		case len(names) > maxBuckets:
			return BucketList{}, fmt.Errorf("the store has more than %d buckets", maxBuckets)
		case slices.ContainsFunc(page.Names, func(name string) bool { return len(name) > maxBucketName }):
			return BucketList{}, fmt.Errorf("%w: a bucket name has more than %d bytes", ErrMalformed, maxBucketName)
		case page.ContinuationToken != "":
			query.Set("continuation-token", page.ContinuationToken)
		case page.IsTruncated:
			return BucketList{}, fmt.Errorf("%w: the list of buckets is truncated, but has no continuation token", ErrMalformed)
		default:
			slices.Sort(names)
			return BucketList{page.Owner, slices.Compact(names)}, nil
		}
	}
	return BucketList{}, fmt.Errorf("%w: the list of buckets does not end", ErrMalformed)
}
