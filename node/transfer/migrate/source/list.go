package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// ErrVersionOrder means that the listing does not say reliably which version of a key is the current one.
var ErrVersionOrder = errors.New("the store does not list the versions of a key from newest to oldest")

// maxToken is the longest continuation token that a ListPosition can hold as its Version.
const maxToken = 4096

// Page is a part of the listing: keys in byte order, and the versions of a key newest first.
type Page struct {
	Versions []metadata.SourceVersion
	Next     metadata.ListPosition
	Last     bool
}

// List returns the page that begins at a position. The zero position is the start. Some stores
// report the end too early, so only Walk can confirm that a listing is complete.
func (b Bucket) List(ctx context.Context, at metadata.ListPosition) (Page, error) {
	var listed remote.Page
	var token string
	var err error
	if b.Versioned {
		listed, err = b.client.ListVersions(ctx, at.Key, at.Version)
	} else {
		if listed, token, err = b.client.ListWithToken(ctx, "", at.Key, at.Version); len(token) <= maxToken {
			listed.NextVersion = token
		}
	}
	if err == nil && b.Versioned {
		err = newestFirst(listed.Entries, at)
	}
	if err != nil {
		return Page{}, failed(err)
	}
	return Page{versionsOf(listed.Entries), metadata.ListPosition{Key: listed.NextKey, Version: listed.NextVersion}, !listed.Truncated}, nil
}

// FirstVersions returns the first page of the listing, in the store's own order.
func (b Bucket) FirstVersions(ctx context.Context) ([]metadata.SourceVersion, error) {
	page, err := b.client.Browse(ctx, remote.Query{Versions: b.Versioned})
	if errors.Is(err, remote.ErrMalformed) && !b.Versioned { // a store without continuation tokens
		page, err := b.List(ctx, metadata.ListPosition{})
		return page.Versions, err
	}
	return versionsOf(page.Entries), failed(err)
}

func versionsOf(entries []remote.Entry) (all []metadata.SourceVersion) {
	for _, e := range entries {
		all = append(all, metadata.SourceVersion{
			Key: e.Key, VersionID: metadata.VersionID(e.VersionID), DeleteMarker: e.DeleteMarker, Size: e.Size, ETag: e.ETag, Modified: e.Modified.UTC(),
		})
	}
	return all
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
