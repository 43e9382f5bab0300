package s3

import (
	"context"
	"encoding/xml"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// copySource is the header that names the source of a copy. Headers with this prefix and a suffix such as "-If-Match"
// also apply to the source.
const copySource = "X-Amz-Copy-Source"

type copyResult struct {
	XMLName      xml.Name
	LastModified string
	ETag         string
	Checksum     []element
}

func (c *call) copied(root, etag string, at time.Time, sum []element) error {
	return c.xml(copyResult{xml.Name{Space: namespace, Local: root}, xmlTime(at), quoted(etag), sum})
}

// readCopy reads what a request says of the copy, and of the key of its source.
func (c *call) readCopy() (wanted object.Copy, err error) {
	wanted = object.Copy{Bucket: c.bucket.Name, Key: c.addr.key, Owner: c.caller.WriterTo(c.bucket), SSE: c.requestedSSE(), PublicRead: c.publishes}
	// Either all attributes are replaced, or only the storage class.
	switch c.r.Header.Get("X-Amz-Metadata-Directive") {
	case "REPLACE":
		wanted.Attributes, err = readAttributes(c.r.Header)
	case "", "COPY":
		wanted.StorageClass, err = readStorageClass(c.r.Header)
		// As at Amazon, a copy does not inherit the redirect. The console moves and restores with copies, which keep it.
		if location := c.r.Header.Get(object.WebsiteRedirect); location != "" || c.console == nil {
			wanted.Redirect = &location
		}
	default:
		err = object.Refuse(signature.InvalidArgument, "Unknown metadata directive.")
	}
	if err != nil {
		return wanted, err
	}
	switch c.r.Header.Get("X-Amz-Tagging-Directive") {
	case "REPLACE":
		wanted.Tags, err = readTags(c.r.Header)
	case "", "COPY":
	default:
		err = object.Refuse(signature.InvalidArgument, "Unknown tagging directive.")
	}
	if err != nil {
		return wanted, err
	}
	if wanted.Lock, err = readLock(c.r.Header); err != nil {
		return wanted, err
	}
	if wanted.Checksum, err = readAlgorithm(c.r.Header); err != nil {
		return wanted, err
	}
	if wanted.If, err = c.replaces(); err != nil {
		return wanted, err
	}
	if wanted.Encryption, err = readCustomerKey(c.r.Header, ownKey); err != nil {
		return wanted, err
	}
	wanted.SourceKey, err = readCustomerKey(c.r.Header, sourceKey)
	return wanted, err
}

func (c *call) copyObject(ctx context.Context) error {
	wanted, err := c.readCopy()
	if err != nil {
		return err
	}
	_, version := cutVersion(c.r.Header.Get(copySource))
	wanted.SourceByID = version != ""
	wanted.ShareAnySize = c.console != nil // S3 clients expect Amazon's limit
	if c.console == nil {                  // the console rewrites a large object in parts, and shows the progress
		wanted.MaxSize = c.MaxPutSize
	}
	var sourceVersion metadata.VersionID
	var early atomic.Pointer[http.Header] // what is known once the source is
	wanted.Source = func(ctx context.Context) (metadata.Object, error) {
		o, bucket, err := findSource(ctx, c, c.Objects.Stat)
		sourceVersion = shownVersion(bucket, o)
		if err == nil && wanted.Tags == nil {
			err = c.authoriseKeptTags(ctx, o)
		}
		if err == nil {
			err = admit(o, wanted.SourceKey)
		}
		restores := wanted.SourceByID && sourceVersion != ""
		switch {
		case err != nil:
			return o, err
		case !restores && changesNothing(wanted, o):
			return o, object.Refuse(signature.InvalidRequest, "This copy request is illegal because it is trying to copy an object to itself without changing the object's metadata, storage class, website redirect location or encryption attributes.")
		}
		if err := sourceHolds(c.r.Header, o); err != nil {
			return o, err
		}
		h, err := c.earlyCopyHeaders(ctx, wanted, o, sourceVersion)
		early.Store(&h)
		return o, err
	}
	silent := 1
	if c.bucket.Versioning != metadata.Unversioned {
		silent = versionedIntervals
	}
	var o metadata.Object
	err = c.keepAlive(ctx, silent, func(h http.Header) { maps.Copy(h, orZero(early.Load())) }, func(ctx context.Context) (err error) {
		o, err = c.Objects.Copy(ctx, wanted)
		return err
	})
	if err != nil {
		return err
	}
	c.tellEncryption(ctx, o.Headers, o.DataKey)
	c.tellExpiration(o)
	c.tellVersion(o)
	setVersion(c.w.Header(), sourceVersionHeader, sourceVersion)
	return c.copied("CopyObjectResult", o.ETag, o.Modified, sumOfObject(o))
}

// earlyCopyHeaders returns the response headers that are known before a copy has been made.
func (c *call) earlyCopyHeaders(ctx context.Context, wanted object.Copy, source metadata.Object, version metadata.VersionID) (http.Header, error) {
	m, err := c.Objects.SSEOfCopy(ctx, wanted, source)
	if err != nil {
		return nil, err
	}
	h := http.Header{}
	c.tellSSE(ctx, h, m)
	tellKey(h, wanted.Encryption.MD5())
	setVersion(h, sourceVersionHeader, version)
	return h, nil
}

// changesNothing reports whether a request copies an object to itself as it is.
func changesNothing(wanted object.Copy, o metadata.Object) bool {
	return o.Bucket == wanted.Bucket && o.Key == wanted.Key && wanted.Attributes == nil && wanted.StorageClass == "" && orZero(wanted.Redirect) == "" &&
		object.Attributes(o.Headers).KeyMD5() == wanted.Encryption.MD5() && !wanted.SSE.Encrypts() && wanted.Checksum == 0 && wanted.Lock == metadata.Lock{}
}

func (c *call) copyPart(ctx context.Context) error {
	u, number, err := c.partRef(ctx)
	if err != nil {
		return err
	}
	wanted := c.r.Header.Get(copySource + "-Range")
	source, bucket, err := findSource(ctx, c, c.Objects.Read)
	if err != nil {
		return err
	}
	info := source.Info()
	if err := sourceHolds(c.r.Header, info); err != nil {
		return err
	}
	if err := c.unlock(source, sourceKey); err != nil {
		return err
	}
	key, err := readCustomerKey(c.r.Header, ownKey)
	if err != nil {
		return err
	}
	if err := checkCopyRange(wanted, info.Size); err != nil {
		return err
	}
	headers := func(h http.Header) {
		tellKey(h, key.MD5())
		setVersion(h, sourceVersionHeader, shownVersion(bucket, info))
	}
	var part metadata.Part
	err = c.keepAlive(ctx, 1, headers, func(ctx context.Context) (err error) {
		part, _, err = c.Objects.UploadPartCopy(ctx, u, number, source, wanted, key)
		return err
	})
	if err != nil {
		return err
	}
	headers(c.w.Header())
	if part.Sealed() && key == nil && len(u.DataKey) == 0 { // the upload has just inherited its encryption
		if u, err := c.Registry.UploadOpen(ctx, u.UploadRef); err == nil {
			c.tellEncryption(ctx, u.Headers, u.DataKey)
		}
	}
	return c.copied("CopyPartResult", hexETag(part.ETag), part.Modified, sumOf(part.Checksum))
}

// checkCopyRange requires a range with both ends inside the object. An empty range selects the whole object.
func checkCopyRange(text string, size int64) error {
	if text == "" {
		return nil
	}
	span, ok := object.ParseRange(text, math.MaxInt64)
	switch {
	case !ok || strings.HasPrefix(text, "bytes=-") || strings.HasSuffix(text, "-"):
		return object.Refuse(signature.InvalidArgument, "The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy")
	case span.Offset+span.Length > size:
		return rangeFailed(text, size)
	}
	return nil
}

// parseSource decodes the name of a source once, like a path. A name that is not valid
// percent-encoding was sent raw. No second reading is tried: it could name another object.
func parseSource(header string) (object.Target, error) {
	text, version := cutVersion(header)
	if decoded, err := url.PathUnescape(text); err == nil {
		text = decoded
	}
	bucket, key, _ := strings.Cut(strings.TrimPrefix(text, "/"), "/")
	if !iam.IsBucketName(bucket) || checkKey(key) != nil {
		return object.Target{}, object.Refuse(signature.InvalidArgument, "Copy Source must mention the source bucket and key: sourcebucket/sourcekey")
	}
	return object.Target{Bucket: bucket, Key: key, VersionID: version}, nil
}

// cutVersion splits a copy source into the encoded name and the version ID.
func cutVersion(header string) (name string, version metadata.VersionID) {
	name, id, _ := strings.Cut(header, "?versionId=")
	if decoded, err := url.PathUnescape(id); err == nil {
		id = decoded
	}
	return name, metadata.VersionID(id)
}

// findSource opens the object that is to be copied, if the caller may read it.
func findSource[T any](ctx context.Context, c *call, open func(context.Context, object.Target) (T, error)) (found T, bucket metadata.Bucket, err error) {
	name, err := parseSource(c.r.Header.Get(copySource))
	if err != nil {
		return found, bucket, err
	}
	if bucket, err = c.authoriseSource(ctx, name); err != nil {
		return found, bucket, err
	}
	if bucket.Versioning != metadata.Unversioned && strings.HasSuffix(c.r.Header.Get(copySource), "?versionId=") {
		return found, bucket, errEmptyVersion
	}
	name.Judge = c.authorizer
	found, err = open(ctx, name)
	return found, bucket, err
}

// sourceHolds evaluates the conditions on a source object. Every failure is a 412, including those for which a GET
// would return 304.
func sourceHolds(h http.Header, o metadata.Object) error {
	conditions := object.ReadConditions(h, copySource+"-")
	if result := conditions.Judge(o); result != object.Hold {
		return conditionFailed("x-amz-copy-source-" + decidingHeader(conditions, result))
	}
	return nil
}
