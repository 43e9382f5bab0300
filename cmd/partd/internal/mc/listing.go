package mc

import (
	"context"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// entry is a file, an object, a version or, if its path ends with a slash, a folder or a bucket.
type entry struct {
	location
	size                 int64
	modified             time.Time
	etag, class, version string
	encryption           string // only from head
	kmsKey               string
}

func (e entry) isFolder() bool { return strings.HasSuffix(e.path, "/") }

func (e entry) isBucket() bool { return !e.isLocal() && e.key() == "" }

// parent returns l up to its last slash.
func (l location) parent() location { return l.at(l.path[:strings.LastIndex(l.path, "/")+1]) }

// nameIn returns the path of l relative to a folder that contains it.
func (l location) nameIn(folder location) string { return strings.TrimPrefix(l.path, folder.path) }

// listing yields entries, and ends after an error.
type listing = iter.Seq2[entry, error]

// listingOf turns a function that visits entries until visit returns false into a listing.
func listingOf(walk func(visit func(entry) bool) error) listing {
	return func(yield func(entry, error) bool) {
		if err := walk(func(e entry) bool { return yield(e, nil) }); err != nil {
			yield(entry{}, err)
		}
	}
}

func collect(l listing) (entries []entry, _ error) {
	for e, err := range l {
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// objects lists the keys that begin with l, or the buckets of an alias.
func (l location) objects(ctx context.Context, recursive bool) listing {
	if l.bucket() == "" {
		return l.buckets(ctx, recursive)
	}
	in := &s3.ListObjectsV2Input{Bucket: new(l.bucket()), Prefix: new(l.key()), EncodingType: types.EncodingTypeUrl}
	if !recursive {
		in.Delimiter = new("/")
	}
	return listingOf(func(visit func(entry) bool) error {
		for pages := s3.NewListObjectsV2Paginator(l.Client, in); pages.HasMorePages(); {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return err
			}
			var entries []entry
			for _, o := range page.Contents {
				entries = append(entries, entry{
					location: l.listed(o.Key, page.EncodingType), size: aws.ToInt64(o.Size), modified: aws.ToTime(o.LastModified),
					etag: strings.Trim(aws.ToString(o.ETag), `"`), class: string(o.StorageClass),
				})
			}
			for _, p := range page.CommonPrefixes {
				entries = append(entries, entry{location: l.listed(p.Prefix, page.EncodingType), modified: time.Now()})
			}
			if !visitAll(entries, visit) {
				break
			}
		}
		return nil
	})
}

func visitAll(entries []entry, visit func(entry) bool) bool {
	return !slices.ContainsFunc(entries, func(e entry) bool { return !visit(e) })
}

// listed returns the location of a key in a listing of l's bucket.
func (l location) listed(key *string, encoding types.EncodingType) location {
	return l.at(l.bucket() + "/" + decodeKey(key, encoding))
}

func decodeKey(key *string, encoding types.EncodingType) string {
	if decoded, err := url.QueryUnescape(aws.ToString(key)); err == nil && encoding == types.EncodingTypeUrl {
		return decoded
	}
	return aws.ToString(key)
}

// buckets lists the buckets, and if recursive is set, the objects after each.
func (l location) buckets(ctx context.Context, recursive bool) listing {
	return listingOf(func(visit func(entry) bool) error {
		for pages := s3.NewListBucketsPaginator(l.Client, &s3.ListBucketsInput{}); pages.HasMorePages(); {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return err
			}
			for _, b := range page.Buckets {
				bucket := l.at(aws.ToString(b.Name) + "/")
				if !visit(entry{location: bucket, modified: aws.ToTime(b.CreationDate)}) {
					return nil
				}
				if !recursive || bucket.bucket() == "" {
					continue
				}
				for e, err := range bucket.objects(ctx, true) {
					if err != nil || !visit(e) {
						return err
					}
				}
			}
		}
		return nil
	})
}

// versions lists the versions and delete markers of the keys that begin with l.
func (l location) versions(ctx context.Context) listing {
	return listingOf(func(visit func(entry) bool) error {
		in := &s3.ListObjectVersionsInput{Bucket: new(l.bucket()), Prefix: new(l.key()), EncodingType: types.EncodingTypeUrl}
		for { // the SDK's paginator does not decode the marker
			page, err := l.ListObjectVersions(ctx, in)
			if err != nil {
				return err
			}
			var entries []entry
			for _, v := range page.Versions {
				entries = append(entries, entry{location: l.listed(v.Key, page.EncodingType), version: aws.ToString(v.VersionId)})
			}
			for _, m := range page.DeleteMarkers {
				entries = append(entries, entry{location: l.listed(m.Key, page.EncodingType), version: aws.ToString(m.VersionId)})
			}
			if !visitAll(entries, visit) || !aws.ToBool(page.IsTruncated) {
				return nil
			}
			in.KeyMarker, in.VersionIdMarker = new(decodeKey(page.NextKeyMarker, page.EncodingType)), page.NextVersionIdMarker
		}
	})
}

// hasObjects reports whether any key is in the folder l.
func (l location) hasObjects(ctx context.Context) (bool, error) {
	out, err := l.ListObjectsV2(ctx, &s3.ListObjectsV2Input{
		Bucket: new(l.bucket()), Prefix: new(l.asFolder().key()), MaxKeys: new(int32(1)), EncodingType: types.EncodingTypeUrl,
	})
	return err == nil && len(out.Contents) > 0, err
}

// folderOrPrefix returns l as a folder if there is one of that name, and else as the prefix that it is.
func (l location) folderOrPrefix(ctx context.Context) (location, error) {
	if l.key() == "" || l == l.asFolder() {
		return l.asFolder(), nil
	}
	isFolder, err := l.hasObjects(ctx)
	if isFolder {
		return l.asFolder(), nil
	}
	return l, err
}
