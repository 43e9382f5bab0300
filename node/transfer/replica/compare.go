package replica

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Compare returns the keys after c.Scan.After that need a Sync, from one page of each side. rule
// returns false for a key that is not replicated.
func (s *Sender) Compare(ctx context.Context, dest *remote.Client, c metadata.Consumer, rule func(key string) (Rule, bool)) (keys []string, after string, done bool, err error) {
	return s.NewSession().Compare(ctx, dest, c, rule)
}

// Compare is Sender.Compare within a session.
func (s *Session) Compare(ctx context.Context, dest *remote.Client, c metadata.Consumer, rule func(key string) (Rule, bool)) (keys []string, after string, done bool, err error) {
	has, more, err := client{dest, c.Feed, s}.list(ctx, opList, url.Values{"after": {c.Scan.After}})
	if err != nil {
		return nil, "", false, err
	}
	if !s.snapshot().guarded { // it cannot be told which versions only it has
		for i := range has {
			has[i].settled = true
		}
	}
	var page metadata.VersionPage
	b, err := s.sender.sourceBucket(ctx, c)
	if err == nil && b.Name != "" {
		page, err = s.sender.Objects.ListVersions(ctx, c.Bucket, metadata.VersionQuery{Marker: c.Scan.After, Limit: pageSize})
	}
	if err != nil {
		return nil, "", false, err
	}
	keys, after = comparePages(page, has, more, rule)
	return keys, after, after == "", nil
}

// comparePages returns the keys that need a Sync up to the end of the shorter page, and that end.
// It is "" if both pages are the last.
func comparePages(page metadata.VersionPage, has []entry, more bool, rule func(key string) (Rule, bool)) (keys []string, after string) {
	after = page.NextKey
	if more && len(has) > 0 && (after == "" || has[len(has)-1].Key < after) {
		after = has[len(has)-1].Key
	}
	differ := differences(page.Versions, has, rule)
	if _, replicated := rule(after); after != "" && replicated {
		differ[after] = true // the pages may end within its versions
	}
	keys = slices.DeleteFunc(slices.Sorted(maps.Keys(differ)), func(key string) bool { return after != "" && key > after })
	return keys, after
}

// differences returns the keys for which the replica lacks something, or has something to delete or retain.
func differences(source []metadata.ListedVersion, replica []entry, rule func(key string) (Rule, bool)) map[string]bool {
	type name struct {
		key string
		id  metadata.VersionID
	}
	extra, differ, current := map[name]entry{}, map[string]bool{}, map[string]uint64{}
	for _, e := range replica {
		extra[name{e.Key, e.ID}] = e
	}
	for i := range source {
		o := &source[i].Object
		if r, replicated := rule(o.Key); replicated && r.needs(o, extra[name{o.Key, o.Version()}]) {
			differ[o.Key] = true
		}
		delete(extra, name{o.Key, o.Version()})
		current[o.Key] = max(current[o.Key], o.Seq)
	}
	for n, e := range extra {
		seq, exists := current[n.key]
		if r, replicated := rule(n.key); replicated && (r.Deletes || !e.Retained && !e.settled || exists && (e.Marker || e.Seq >= seq)) {
			differ[n.key] = true
		}
	}
	return differ
}
