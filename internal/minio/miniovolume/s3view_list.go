package miniovolume

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	maxPageEntries = 1000
	// maxPageKeys limits the keys that one page examines, since deleted keys add no entry.
	maxPageKeys = 10_000
	// unknownETag is listed for an unreadable version whose real ETag is not known.
	unknownETag = "unreadable"
	// maxListedSize is that of 10,000 parts of 5 GiB.
	maxListedSize = 10_000 * (5 << 30)
)

// maxETagLength is the longest ETag that a migration accepts.
const maxETagLength = 255

func isListableETag(etag string) bool {
	return etag != "" && len(etag) <= maxETagLength && !strings.ContainsFunc(etag, func(r rune) bool { return r <= ' ' || r == '"' || r > '~' })
}

// visibleObject gives a key whose versions are unknown one unreadable version, so that a migration indexes
// the key and reports it as failed.
func visibleObject(o Object) Object {
	if o.Unreadable != nil {
		o.Versions = []Version{{Key: o.Key, ID: NullVersion, ModTime: time.Unix(0, 0), ETag: unknownETag, Unreadable: o.Unreadable}}
	}
	return o
}

// visibleVersion makes a version unreadable for which a migration would refuse the whole listing.
func visibleVersion(v Version) Version {
	if v.DeleteMarker || isListableETag(v.ETag) && v.Size >= 0 && v.Size <= maxListedSize {
		return v
	}
	if v.Unreadable == nil {
		v.Unreadable = &UnreadableError{Bucket: v.Bucket, Key: v.Key, VersionID: v.ID, Reason: ReasonDamaged,
			Err: fmt.Errorf("the ETag %.50q or the size %d is invalid", v.ETag, v.Size)}
	}
	v.ETag, v.Size = unknownETag, 0
	return v
}

// listRequest selects one page of either listing.
type listRequest struct {
	bucket, prefix, delimiter, encoding string
	limit                               int
	allVersions                         bool

	from         string // the smallest key of the page
	afterVersion string // if set, the versions of the key from are listed only after this one
}

// listResult is the document of both listings.
type listResult struct {
	Name, Prefix          string
	Delimiter             string `xml:",omitempty"`
	EncodingType          string `xml:",omitempty"`
	MaxKeys               int
	KeyCount              *int
	IsTruncated           bool
	NextContinuationToken string `xml:",omitempty"`
	NextKeyMarker         string `xml:",omitempty"`
	NextVersionID         string `xml:"NextVersionIdMarker,omitempty"`
	Entries               []listEntry
	CommonPrefixes        []struct{ Prefix string }
}

type listEntry struct {
	XMLName      xml.Name // Contents, Version or DeleteMarker
	Key          string
	LastModified string
	ETag         string `xml:",omitempty"`
	Size         int64
	StorageClass string `xml:",omitempty"`
	IsLatest     *bool
	VersionID    string `xml:"VersionId,omitempty"`
}

// listPage is a result, and the place where it ends.
type listPage struct {
	listResult
	lastKey, lastVersion string // lastKey may be a common prefix
}

func (p *listPage) count() int { return len(p.Entries) + len(p.CommonPrefixes) }

func parseListRequest(bucket string, query url.Values, own ...string) (listRequest, error) {
	q := listRequest{bucket: bucket, prefix: query.Get("prefix"), delimiter: query.Get("delimiter"), encoding: query.Get("encoding-type")}
	limit, err := strconv.Atoi(cmp.Or(query.Get("max-keys"), strconv.Itoa(maxPageEntries)))
	switch {
	case err != nil || limit < 1:
		return q, invalidArgument("max-keys must be a positive integer.")
	case q.encoding != "" && q.encoding != "url":
		return q, invalidArgument("encoding-type must be url.")
	case !utf8.ValidString(q.delimiter):
		return q, invalidArgument("The delimiter must be UTF-8 text.")
	}
	q.limit = min(limit, maxPageEntries)
	return q, allowOnly(query, append(own, "prefix", "delimiter", "encoding-type", "max-keys")...)
}

func (q listRequest) encode(key string) string {
	if q.encoding == "" {
		return key
	}
	return strings.ReplaceAll(url.QueryEscape(key), "%2F", "/")
}

// folderOf returns the common prefix that stands for key, or "".
func (q listRequest) folderOf(key string) string {
	rest, ok := strings.CutPrefix(key, q.prefix)
	if i := strings.Index(rest, q.delimiter); ok && q.delimiter != "" && i >= 0 {
		return key[:len(q.prefix)+i+len(q.delimiter)]
	}
	return ""
}

// after returns the smallest key that is listed after marker, which is a key or a common prefix.
func (q listRequest) after(marker string) string {
	if marker == "" {
		return ""
	}
	if folder := []byte(q.folderOf(marker)); string(folder) == marker {
		folder[len(folder)-1]++ // UTF-8 has no byte 0xff
		return string(folder)
	}
	return marker + "\x00"
}

func (s *s3View) listObjects(ctx context.Context, bucket string, query url.Values) (*http.Response, error) {
	q, err := parseListRequest(bucket, query, "list-type", "continuation-token", "start-after")
	if err != nil {
		return nil, err
	}
	marker, err := base64.RawURLEncoding.DecodeString(query.Get("continuation-token"))
	if err != nil {
		return nil, invalidArgument("The continuation token provided is incorrect")
	}
	q.from = q.after(cmp.Or(string(marker), query.Get("start-after")))
	p, err := s.list(ctx, q)
	if err != nil {
		return nil, err
	}
	if p.KeyCount = new(p.count()); p.IsTruncated {
		p.NextContinuationToken = base64.RawURLEncoding.EncodeToString([]byte(p.lastKey))
	}
	return xmlResponse("ListBucketResult", p.listResult)
}

func (s *s3View) listVersions(ctx context.Context, bucket string, query url.Values) (*http.Response, error) {
	q, err := parseListRequest(bucket, query, "versions", "key-marker", "version-id-marker")
	if err != nil {
		return nil, err
	}
	q.allVersions, q.from, q.afterVersion = true, query.Get("key-marker"), query.Get("version-id-marker")
	if q.afterVersion == "" {
		q.from = q.after(q.from)
	} else if q.from == "" {
		return nil, invalidArgument("version-id-marker needs a key-marker.")
	}
	p, err := s.list(ctx, q)
	if err != nil {
		return nil, err
	}
	if p.IsTruncated {
		p.NextKeyMarker, p.NextVersionID = q.encode(p.lastKey), p.lastVersion
	}
	return xmlResponse("ListVersionsResult", p.listResult)
}

// list walks the bucket, and starts a new walk after each common prefix so that it does not read the keys below it.
func (s *s3View) list(ctx context.Context, q listRequest) (*listPage, error) {
	p := &listPage{listResult: listResult{Name: q.bucket, Prefix: q.encode(q.prefix), Delimiter: q.encode(q.delimiter), EncodingType: q.encoding, MaxKeys: q.limit}}
	examined := 0
	for from, again := q.from, true; again; {
		again = false
		w := walker{volume: s.volume, bucket: q.bucket, prefix: q.prefix, from: from, leftovers: s.volume.leftoverLog != nil}
		for o, err := range w.walkBucket {
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, err
			}
			if o.Leftover != "" {
				s.logLeftover(o.Leftover)
				continue
			}
			if o.Key < from { // an unreadable folder that an earlier page has listed
				continue
			}
			o = visibleObject(o)
			folder := q.folderOf(o.Key)
			switch examined++; {
			case !q.allVersions && o.Versions[0].DeleteMarker:
				// A page must not end at a key that reads as a common prefix, or the next would skip that folder.
				if examined >= maxPageKeys && folder != o.Key {
					p.IsTruncated, p.lastKey = true, o.Key
				}
			case folder == "":
				p.addVersions(q, o)
			case p.count() == q.limit:
				p.IsTruncated = true
			default:
				p.CommonPrefixes = append(p.CommonPrefixes, struct{ Prefix string }{q.encode(folder)})
				p.lastKey, p.lastVersion = folder, ""
				from, again = q.after(folder), true
			}
			if again || p.IsTruncated {
				break
			}
		}
	}
	return p, nil
}

// addVersions adds as many versions of a key as fit into the page.
func (p *listPage) addVersions(q listRequest, o Object) {
	key, versions, first := o.Key, o.Versions, 0
	if !q.allVersions {
		versions = versions[:1]
	} else if key == q.from && q.afterVersion != "" {
		first = 1 + o.indexOf(q.afterVersion)
	}
	for i := first; i < len(versions); i++ {
		if p.IsTruncated = p.count() == q.limit; p.IsTruncated {
			return
		}
		v := visibleVersion(versions[i])
		e := listEntry{XMLName: xml.Name{Local: "Contents"}, Key: q.encode(key), LastModified: v.ModTime.UTC().Format(s3Time)}
		if q.allVersions {
			e.XMLName.Local, e.IsLatest, e.VersionID = "Version", new(i == 0), v.ID
		}
		if v.DeleteMarker {
			e.XMLName.Local = "DeleteMarker"
		} else {
			e.ETag, e.Size, e.StorageClass = `"`+v.ETag+`"`, v.Size, cmp.Or(v.Headers["x-amz-storage-class"], "STANDARD")
		}
		p.Entries, p.lastKey, p.lastVersion = append(p.Entries, e), key, v.ID
	}
}
