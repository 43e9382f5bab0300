package remote

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
)

// Query selects one page of a listing. With only its zero values, it is the first page of all
// current objects.
type Query struct {
	Prefix    string
	Delimiter string
	Versions  bool // list versions and delete markers
	Limit     int  // 0: the store's default
	// After starts the listing after this key and its versions. It applies only without a Position.
	After string
	Position
}

// Position is where a listing continues. Only the store knows what its values mean.
type Position struct {
	Marker        string // the continuation token, or the key marker in a listing of versions
	VersionMarker string
}

// Listing is one page, in the store's own order. It may be empty although more pages follow.
type Listing struct {
	Entries   []Entry
	Folders   []string // the common prefixes, each ending with the delimiter
	Truncated bool
	Next      Position
}

// Browse returns one page of a listing. Unlike List, it continues with the store's own token and
// accepts keys in any order.
func (c *Client) Browse(ctx context.Context, q Query) (Listing, error) {
	query, root := url.Values{"list-type": {"2"}}, "ListBucketResult"
	setUnlessEmpty(query, "continuation-token", q.Marker)
	if q.Versions {
		query, root = url.Values{"versions": {""}}, "ListVersionsResult"
		setUnlessEmpty(query, "key-marker", q.Marker)
		setUnlessEmpty(query, "version-id-marker", q.VersionMarker)
	}
	switch {
	case q.Marker != "":
	case q.Versions:
		setUnlessEmpty(query, "key-marker", q.After)
	default:
		setUnlessEmpty(query, "start-after", q.After)
	}
	setUnlessEmpty(query, "prefix", q.Prefix)
	setUnlessEmpty(query, "delimiter", q.Delimiter)
	if q.Limit > 0 {
		query.Set("max-keys", strconv.Itoa(q.Limit))
	}
	l, page, err := c.list(ctx, query, root)
	if err != nil {
		return Listing{}, err
	}
	result := Listing{Entries: page.Entries, Truncated: page.Truncated}
	for i := range result.Entries {
		result.Entries[i].Latest = result.Entries[i].Latest || !q.Versions
	}
	for _, p := range l.CommonPrefixes {
		folder, err := l.decode(p.Prefix)
		if err != nil {
			return Listing{}, err
		}
		result.Folders = append(result.Folders, folder)
	}
	if !result.Truncated {
		return result, nil
	}
	if result.Next, err = l.next(q.Versions, page.Entries); err != nil {
		return Listing{}, err
	}
	if result.Next.Marker == "" || result.Next == q.Position {
		return Listing{}, fmt.Errorf("%w: the listing of %q does not advance", ErrMalformed, q.Prefix)
	}
	return result, nil
}

// next returns the position after a truncated page.
func (l *listing) next(versions bool, entries []Entry) (p Position, err error) {
	switch {
	case !versions:
		p.Marker = l.NextContinuationToken
	case l.NextKeyMarker != "":
		p.Marker, err = l.decode(l.NextKeyMarker)
		p.VersionMarker = l.NextVersionID
	case len(entries) > 0:
		last := entries[len(entries)-1]
		p = Position{last.Key, last.VersionID}
	}
	return p, err
}
