package verify

import (
	"cmp"
	"context"
	"iter"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
	"github.com/partstore/partstore/node/transfer/walk"
)

// name identifies an entry on both sides. It has no version if only current objects are compared.
type name struct {
	key     string
	version metadata.VersionID
}

func (c *comparison) nameOf(key string, id metadata.VersionID) name {
	if !c.Versions {
		id = ""
	}
	return name{key, id}
}

// entry is an object, a version or a delete marker of the target.
type entry struct {
	name
	latest bool

	marker bool
	size   int64
	etag   string
	digest *replica.Listed // if set, it stands for the three fields above
}

// listing lists the target in three ways. Its own errors are of type targetError.
type listing interface {
	// flat yields the entries with a prefix. It need not be sorted or complete.
	flat(ctx context.Context, prefix string) iter.Seq2[entry, error]
	// key yields the entries of one key.
	key(ctx context.Context, key string) iter.Seq2[entry, error]
	// walk visits all entries with a prefix.
	walk(ctx context.Context, prefix string, visit func([]entry) error) error
}

// s3Listing lists any store.
type s3Listing struct {
	store    *remote.Client
	versions bool
}

func (l s3Listing) entry(e remote.Entry) entry {
	n := name{key: e.Key}
	if l.versions {
		n.version = cmp.Or(metadata.VersionID(e.VersionID), metadata.NullVersion)
	}
	return entry{name: n, latest: e.Latest, marker: e.DeleteMarker, size: e.Size, etag: e.ETag}
}

func (l s3Listing) explain(err error) error {
	if l.versions {
		return needs(err, "s3:ListBucketVersions")
	}
	return needs(err, "s3:ListBucket")
}

func (l s3Listing) flat(ctx context.Context, prefix string) iter.Seq2[entry, error] {
	return l.entries(ctx, remote.Query{Prefix: prefix, Versions: l.versions}, false)
}

func (l s3Listing) key(ctx context.Context, key string) iter.Seq2[entry, error] {
	return l.entries(ctx, remote.Query{Prefix: key, Delimiter: "/", Versions: l.versions}, true)
}

// entries follows one listing. With exact, it yields only the key that equals the prefix.
func (l s3Listing) entries(ctx context.Context, q remote.Query, exact bool) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for page, err := range walk.Pages(ctx, l.store, q) {
			if err != nil && (!exact || !impossibleKey(err)) {
				yield(entry{}, l.explain(err))
				return
			}
			for _, e := range page.Entries {
				if (!exact || e.Key == q.Prefix) && !yield(l.entry(e), nil) {
					return
				}
			}
		}
	}
}

// impossibleKey reports whether a store has refused a key that it cannot have, as MinIO does for a//b.
func impossibleKey(err error) bool {
	code := remote.Code(err)
	return code == "KeyTooLongError" || strings.HasPrefix(code, "XMinioInvalid") && strings.HasSuffix(code, "Name")
}

func (l s3Listing) walk(ctx context.Context, prefix string, visit func([]entry) error) error {
	var visitErr error
	err := walk.Bucket(ctx, l.store, walk.Options{Prefix: prefix, Versions: l.versions}, func(page []remote.Entry) error {
		entries := make([]entry, len(page))
		for i, e := range page {
			entries[i] = l.entry(e)
		}
		visitErr = visit(entries)
		return visitErr
	})
	return cmp.Or(visitErr, l.explain(err))
}

// replicaListing lists an exact replica with the replica protocol.
type replicaListing struct{ replica.Inventory }

func (l replicaListing) flat(ctx context.Context, prefix string) iter.Seq2[entry, error] {
	return fromReplica(l.All(ctx, prefix))
}

func (l replicaListing) key(ctx context.Context, key string) iter.Seq2[entry, error] {
	return fromReplica(l.Key(ctx, key))
}

func fromReplica(all iter.Seq2[replica.Listed, error]) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for v, err := range all {
			if !yield(entry{name: name{v.Key, v.VersionID}, latest: v.Latest, digest: &v}, needs(err, "s3:ListBucketVersions")) {
				return
			}
		}
	}
}

func (l replicaListing) walk(ctx context.Context, prefix string, visit func([]entry) error) error {
	var page []entry
	for e, err := range l.flat(ctx, prefix) {
		if err != nil {
			return err
		}
		if page = append(page, e); len(page) == pageSize {
			if err := visit(page); err != nil {
				return err
			}
			page = nil
		}
	}
	return visit(page)
}
