package qsclient

import (
	"context"
	"net/http"
	"net/url"
)

// Item is a version of an object, or an incomplete upload.
type Item struct{ Key, ID string }

// ItemPage is a page of a listing. Next is zero after the last.
type ItemPage struct {
	Items []Item
	Next  Item
}

// Versions lists the versions and delete markers under a prefix.
func (c *Client) Versions(ctx context.Context, bucket, prefix string, after Item) (ItemPage, error) {
	return c.items(ctx, bucket, url.Values{"versions": {""}, "prefix": {prefix}, "key_marker": {after.Key}, "version_id_marker": {after.ID}})
}

// Uploads lists the incomplete uploads under a prefix.
func (c *Client) Uploads(ctx context.Context, bucket, prefix string, after Item) (ItemPage, error) {
	return c.items(ctx, bucket, url.Values{"uploads": {""}, "prefix": {prefix}, "key_marker": {after.Key}, "upload_id_marker": {after.ID}})
}

func (c *Client) items(ctx context.Context, bucket string, query url.Values) (page ItemPage, err error) {
	var list struct {
		Keys, Uploads []struct {
			Key     string
			Version string `json:"version_id"`
			Upload  string `json:"upload_id"`
		}
		More        bool   `json:"has_more"`
		NextKey     string `json:"next_key_marker"`
		NextVersion string `json:"next_version_id_marker"`
		NextUpload  string `json:"next_upload_id_marker"`
	}
	query.Set("limit", "1000")
	_, err = c.call(ctx, http.StatusOK, Request{Method: http.MethodGet, Bucket: bucket, Query: query}, &list)
	for _, it := range append(list.Keys, list.Uploads...) {
		if id := it.Version + it.Upload; id != "" {
			page.Items = append(page.Items, Item{it.Key, id})
		}
	}
	if list.More {
		page.Next = Item{list.NextKey, list.NextVersion + list.NextUpload}
	}
	return page, err
}

// DeleteVersion deletes a version or a delete marker permanently.
func (c *Client) DeleteVersion(ctx context.Context, bucket string, v Item) error {
	r := Request{Method: http.MethodDelete, Bucket: bucket, Key: v.Key, Query: url.Values{"version_id": {v.ID}}}
	_, err := c.call(ctx, http.StatusNoContent, r, nil)
	return err
}
