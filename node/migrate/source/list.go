package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/remote"
)

// ErrVersionOrder means that the listing does not say reliably which version of a key is the current one.
var ErrVersionOrder = errors.New("the store does not list the versions of a key from newest to oldest")

// Page is a part of the listing: keys in byte order, and the versions of a key newest first.
type Page struct {
	Versions []metadata.SourceVersion
	Next     metadata.ListPosition
	Last     bool
}

// List returns the page that begins at a position. The zero position is the start.
func (b Bucket) List(ctx context.Context, at metadata.ListPosition) (Page, error) {
	var listed remote.Page
	var err error
	if b.Versioned {
		listed, err = b.client.ListVersions(ctx, at.Key, at.Version)
	} else {
		listed, err = b.client.List(ctx, "", at.Key)
	}
	if err == nil && b.Versioned {
		err = newestFirst(listed.Entries, at)
	}
	if err != nil {
		return Page{}, failed(err)
	}
	page := Page{Next: metadata.ListPosition{Key: listed.NextKey, Version: listed.NextVersion}, Last: !listed.Truncated}
	for _, e := range listed.Entries {
		page.Versions = append(page.Versions, metadata.SourceVersion{
			Key: e.Key, VersionID: metadata.VersionID(e.VersionID), DeleteMarker: e.DeleteMarker, Size: e.Size, ETag: e.ETag, Modified: e.Modified.UTC(),
		})
	}
	return page, nil
}

// newestFirst reverses the versions of each key that are listed oldest first. It fails if that is not
// enough, as for such a key that spans two pages.
func newestFirst(entries []remote.Entry, at metadata.ListPosition) error {
	for first := true; len(entries) > 0; first = false {
		n := 1
		for n < len(entries) && entries[n].Key == entries[0].Key {
			n++
		}
		versions := entries[:n]
		entries = entries[n:]
		latest := slices.IndexFunc(versions, func(e remote.Entry) bool { return e.Latest })
		switch {
		case latest < 0 && first && at.Key != "": // they continue the previous page
			continue
		case latest >= 0 && versions[0].Key == at.Key && versions[latest].VersionID != at.Version:
			// The previous page ended in this key, but lacked its current version.
		case latest == 0:
			continue
		case latest == n-1:
			slices.Reverse(versions)
			continue
		case latest < 0 && slices.IsSortedFunc(versions, func(a, b remote.Entry) int { return b.Modified.Compare(a.Modified) }):
			continue
		}
		return fmt.Errorf("%w: see %.200q", ErrVersionOrder, versions[0].Key)
	}
	return nil
}
