package replica

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Inventory lists a replica with the protocol's own requests, which need only s3:ReplicateObject.
// It changes nothing there, and holds at most one page.
type Inventory struct {
	Replica *remote.Client
	Source  metadata.FeedID // of the bucket that writes to it
}

// Listed is a version or a delete marker of a replica.
type Listed struct {
	Key       string
	VersionID metadata.VersionID
	Latest    bool
	content   string
	state     string
	kms       string

	keyUnusable bool
}

// Damaged reports whether the replica has lost the version's data or its KMS key.
func (l Listed) Damaged() bool { return l.content == damagedContent }

// KeyUnusable reports whether the version's KMS key is disabled or unavailable in the replica's cluster.
func (l Listed) KeyUnusable() bool { return l.keyUnusable }

// Matches reports whether the version has the size, ETag, time, checksum and metadata of o.
func (l Listed) Matches(o *metadata.Object) bool { return l.content == entryOf(o).Content }

// MatchesState reports whether the version has the tags, ACL and lock of o.
func (l Listed) MatchesState(o *metadata.Object) bool { return l.state == entryOf(o).State }

// HasKMS reports whether the version has the KMS key and the encryption context of m, which is SSE-KMS.
func (l Listed) HasKMS(m sse.Mode) bool { return l.kms == kmsDigest(m) }

// Key yields the versions of one key, newest first.
func (v Inventory) Key(ctx context.Context, key string) iter.Seq2[Listed, error] {
	return func(yield func(Listed, error) bool) {
		if _, err := v.read(ctx, opVersions, url.Values{KeyParameter: {key}}, func(l Listed) bool { return yield(l, nil) }); err != nil {
			yield(Listed{}, err)
		}
	}
}

// All yields the versions of the keys with a prefix, in key order.
func (v Inventory) All(ctx context.Context, prefix string) iter.Seq2[Listed, error] {
	return func(yield func(Listed, error) bool) {
		// A page starts after a key and may end within one, so such keys are listed separately.
		for key := prefix; strings.HasPrefix(key, prefix); {
			if key != "" {
				for l, err := range v.Key(ctx, key) {
					if !yield(l, err) || err != nil {
						return
					}
				}
			}
			page, next, err := v.page(ctx, key)
			if err != nil {
				yield(Listed{}, err)
				return
			}
			for _, l := range page {
				if l.Key == next {
					break
				}
				if !strings.HasPrefix(l.Key, prefix) || !yield(l, nil) {
					return
				}
			}
			if key = next; key == "" {
				return
			}
		}
	}
}

// page returns versions of the keys after a key. If more follow, last is the page's last key.
func (v Inventory) page(ctx context.Context, after string) (page []Listed, last string, err error) {
	const limit = 10 * pageSize
	more, err := v.read(ctx, opList, url.Values{"after": {after}}, func(l Listed) bool {
		page = append(page, l)
		return len(page) <= limit
	})
	switch {
	case err != nil:
		return nil, "", err
	case len(page) > limit || more && (len(page) == 0 || page[len(page)-1].Key <= after):
		return nil, "", fmt.Errorf("the replica's listing after %.200q is too long or does not advance", after)
	case more:
		last = page[len(page)-1].Key
	}
	return page, last, nil
}

// read visits the lines of one listing until visit returns false.
func (v Inventory) read(ctx context.Context, op string, query url.Values, visit func(Listed) bool) (more bool, err error) {
	query.Set(Parameter, op)
	query.Set("source", fmt.Sprintf("%016x", uint64(v.Source)))
	resp, err := v.Replica.Do(ctx, remote.Request{Method: http.MethodGet, Query: query, Header: http.Header{tryKeysHeader: {"1"}}, Unpaced: true})
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	if resp.Header.Get(modeHeader) == "" {
		return false, errors.New("the response is not from a Partstore replica")
	}
	previous := ""
	return readListing(resp.Body, func(e entry) bool {
		latest := e.Key != previous
		previous = e.Key
		return visit(Listed{Key: e.Key, VersionID: e.ID, Latest: latest, content: e.Content, state: e.State, kms: e.KMS, keyUnusable: e.KeyUnusable})
	})
}
