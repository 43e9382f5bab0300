package remote

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Entry is an object, a version or a delete marker in a listing.
type Entry struct {
	Key          string
	VersionID    string // "" in List; in ListVersions as the store gives it, usually "null" for the null version
	Latest       bool   // always true in List
	DeleteMarker bool
	Size         int64
	ETag         string // without quotes
	Modified     time.Time
	StorageClass string
}

// Page is a part of a listing, in the store's order: by key, and each key's versions from the newest.
type Page struct {
	Entries   []Entry
	Truncated bool
	// If Truncated, these continue the listing. Those of ListVersions are opaque: MinIO's NextKey is not a key.
	NextKey, NextVersion string
}

type listing struct {
	XMLName               xml.Name
	EncodingType          string
	IsTruncated           bool
	NextContinuationToken string
	NextKeyMarker         string
	CommonPrefixes        []struct{ Prefix string }
	NextVersionID         string `xml:"NextVersionIdMarker"`
	// One slice for all other elements keeps the order of versions and delete markers.
	Elements []struct {
		XMLName      xml.Name
		Key          string
		VersionID    string `xml:"VersionId"`
		IsLatest     bool
		Size         int64
		ETag         string
		LastModified time.Time
		StorageClass string
	} `xml:",any"`
}

// List returns the next current objects whose keys have prefix and sort after after. A truncated
// page is never empty. MinIO may end such a listing early; see ListWithToken.
func (c *Client) List(ctx context.Context, prefix, after string) (Page, error) {
	page, _, err := c.ListWithToken(ctx, prefix, after, "")
	return page, err
}

// ListWithToken is List with the store's continuation token, which is "" or the one that came with
// the previous page. If the store no longer accepts the token, the listing continues without it.
func (c *Client) ListWithToken(ctx context.Context, prefix, after, token string) (_ Page, next string, _ error) {
	query := url.Values{"list-type": {"2"}}
	setUnlessEmpty(query, "continuation-token", token)
	setUnlessEmpty(query, "prefix", prefix)
	setUnlessEmpty(query, "start-after", after)
	for {
		l, page, err := c.list(ctx, query, "ListBucketResult")
		if token != "" && Code(err) == "InvalidArgument" {
			return c.ListWithToken(ctx, prefix, after, "")
		}
		if err != nil {
			return Page{}, "", err
		}
		if page.Truncated && len(page.Entries) == 0 { // the store passed only delete markers
			if l.NextContinuationToken == "" || l.NextContinuationToken == query.Get("continuation-token") {
				return Page{}, "", fmt.Errorf("%w: the listing does not advance after %q", ErrOrder, after)
			}
			query.Set("continuation-token", l.NextContinuationToken)
			continue
		}
		for i, e := range page.Entries {
			if e.Key <= after {
				return Page{}, "", OutOfOrder(after, e.Key)
			}
			page.Entries[i].Latest, after = true, e.Key
		}
		if page.Truncated {
			page.NextKey, next = after, l.NextContinuationToken
		}
		return page, next, nil
	}
}

// ListVersions returns the versions and delete markers that follow the markers, which are empty or
// come from the previous page. It checks the order within the page only.
func (c *Client) ListVersions(ctx context.Context, keyMarker, versionMarker string) (Page, error) {
	query := url.Values{"versions": {""}}
	setUnlessEmpty(query, "key-marker", keyMarker)
	setUnlessEmpty(query, "version-id-marker", versionMarker)
	l, page, err := c.list(ctx, query, "ListVersionsResult")
	if err != nil {
		return Page{}, err
	}
	last := Entry{Key: keyMarker, VersionID: versionMarker}
	for i, e := range page.Entries {
		if i > 0 && e.Key < last.Key {
			return Page{}, OutOfOrder(last.Key, e.Key)
		}
		last = e
	}
	if !page.Truncated {
		return page, nil
	}
	page.NextKey, page.NextVersion = last.Key, last.VersionID
	if l.NextKeyMarker != "" {
		if page.NextKey, err = l.decode(l.NextKeyMarker); err != nil {
			return Page{}, err
		}
		page.NextVersion = l.NextVersionID
	}
	if page.NextKey == keyMarker && page.NextVersion == versionMarker {
		return Page{}, fmt.Errorf("%w: the listing does not advance after %q", ErrOrder, keyMarker)
	}
	return page, nil
}

// OutOfOrder returns the ErrOrder for a listing that has key after previous.
func OutOfOrder(previous, key string) error {
	return fmt.Errorf("%w: %q comes after %q", ErrOrder, key, previous)
}

func (c *Client) list(ctx context.Context, query url.Values, root string) (*listing, Page, error) {
	query.Set("encoding-type", "url") // XML cannot carry control characters
	l := &listing{}
	if err := c.XML(ctx, Request{Method: http.MethodGet, Query: query}, l); err != nil {
		return nil, Page{}, err
	}
	// Some stores give a list of versions the root of a list of objects.
	if name := l.XMLName.Local; name != root && name != "ListBucketResult" && name != "ListBucketVersionsResult" {
		return nil, Page{}, fmt.Errorf("%w: got <%s> instead of <%s>", ErrMalformed, printable(name), root)
	}
	page := Page{Truncated: l.IsTruncated}
	for _, e := range l.Elements {
		kind := e.XMLName.Local
		if kind != "Contents" && kind != "Version" && kind != "DeleteMarker" {
			continue
		}
		if (kind == "Contents") == query.Has("versions") {
			return nil, Page{}, fmt.Errorf("%w: the listing contains <%s>", ErrMalformed, kind)
		}
		key, err := l.decode(e.Key)
		if err != nil {
			return nil, Page{}, err
		}
		if key == "" || e.Size < 0 {
			return nil, Page{}, fmt.Errorf("%w: the listing has an entry with no key or a negative size", ErrMalformed)
		}
		page.Entries = append(page.Entries, Entry{
			Key: key, VersionID: e.VersionID, Latest: e.IsLatest, DeleteMarker: kind == "DeleteMarker",
			Size: e.Size, ETag: strings.Trim(e.ETag, `"`), Modified: e.LastModified, StorageClass: e.StorageClass,
		})
	}
	return l, page, nil
}

// decode returns a key of the listing. A store that ignores encoding-type does not echo it.
func (l *listing) decode(key string) (string, error) {
	if !strings.EqualFold(l.EncodingType, "url") {
		return key, nil
	}
	decoded, err := url.QueryUnescape(key)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return decoded, nil
}

func setUnlessEmpty(query url.Values, name, value string) {
	if value != "" {
		query.Set(name, value)
	}
}
