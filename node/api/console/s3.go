package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/sts"
)

// operations are the S3 operations that /api/s3 allows. GetObject must never be one of them: object
// data leaves the console only through /content.
var operations = strings.Fields(`
	ListBuckets CreateBucket HeadBucket DeleteBucket
	ListObjectsV2 ListObjectVersions
	PutObject HeadObject CopyObject RenameObject DeleteObject DeleteObjects GetObjectAttributes GetObjectAcl
	CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload AbortMultipartUpload ListParts ListMultipartUploads
	GetObjectTagging PutObjectTagging DeleteObjectTagging
	GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold
	GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetBucketPolicyStatus GetBucketAcl GetBucketOwnershipControls
	GetPublicAccessBlock PutPublicAccessBlock DeletePublicAccessBlock
	GetBucketNotificationConfiguration PutBucketNotificationConfiguration
	GetBucketReplication PutBucketReplication DeleteBucketReplication
	GetBucketCors PutBucketCors DeleteBucketCors
	GetBucketWebsite PutBucketWebsite DeleteBucketWebsite
	GetBucketLifecycleConfiguration PutBucketLifecycleConfiguration DeleteBucketLifecycleConfiguration
	GetBucketEncryption PutBucketEncryption DeleteBucketEncryption
	GetBucketVersioning PutBucketVersioning GetObjectLockConfiguration PutObjectLockConfiguration
	GetBucketTagging PutBucketTagging DeleteBucketTagging`)

// parameters are the query parameters of those operations. The list leaves out signatures, response
// overrides and headers in the form of parameters.
var parameters = strings.Fields(`
	acl attributes cors delete encryption legal-hold lifecycle list-type object-lock ownershipControls partNumber policy
	policyStatus publicAccessBlock renameObject retention tagging uploadId uploads versionId versioning versions website
	continuation-token delimiter encoding-type fetch-owner key-marker max-buckets max-keys max-parts max-uploads
	notification replication
	part-number-marker prefix start-after upload-id-marker version-id-marker`)

// objectHeaders are stored with an object or describe its data. HeadObject returns them with the
// prefix X-Object-, so that the browser does not act on them.
var objectHeaders = strings.Fields(`
	Cache-Control Content-Disposition Content-Encoding Content-Language Content-Length Content-Range Content-Type Expires`)

// callS3 performs an S3 operation as the user. The bucket and key are query parameters, because
// browsers normalize paths such as a/../b.
// The S3 handler reads the body, and authorizes the request again afterwards.
func (h *handler) callS3(w http.ResponseWriter, r *http.Request) error {
	s, err := h.openSession(r)
	if err != nil {
		return err
	}
	target, err := s3Target(r.URL.RawQuery)
	if err != nil {
		return err
	}
	if err := checkHeaders(r.Header); err != nil {
		return err
	}
	inner := s3Request(r, s, target, operations)
	h.S3.ServeHTTP(newRelay(w, func(_ int, from http.Header) bool {
		copyS3Headers(w.Header(), from, r.Method == http.MethodHead)
		return true
	}), inner)
	return nil
}

// s3Target converts the query of /api/s3 into the target of a path-style request.
func s3Target(rawQuery string) (*url.URL, error) {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, invalid("The query is malformed: %v", err)
	}
	for name, values := range query {
		address := name == "bucket" || name == "key"
		switch {
		case !address && !slices.Contains(parameters, name):
			return nil, invalid("The console does not accept the parameter %.100q.", name)
		case len(values) > 1:
			return nil, invalid("The parameter %s is given more than once.", name)
		case address && values[0] == "": // DeleteObject would become DeleteBucket
			return nil, invalid("The parameter %s is empty.", name)
		}
	}
	bucket, key := query.Get("bucket"), query.Get("key")
	if bucket == "" && key != "" {
		return nil, invalid("The parameter bucket is missing.")
	}
	query.Del("bucket")
	query.Del("key")
	return pathStyle(bucket, key, query), nil
}

// pathStyle returns the path and query of an S3 request. The key, or both names, may be empty.
func pathStyle(bucket, key string, query url.Values) *url.URL {
	u := &url.URL{Path: "/" + bucket, RawPath: "/" + escape(bucket), RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20")}
	if key != "" {
		u.Path, u.RawPath = u.Path+"/"+key, u.RawPath+"/"+escapeKey(key)
	}
	return u
}

// escape percent-encodes everything but unreserved characters.
func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// escapeKey keeps the slashes of a key, unless a browser or proxy would then normalize the path.
func escapeKey(key string) string {
	if slices.ContainsFunc(strings.Split(key, "/"), func(s string) bool { return s == "" || s == "." || s == ".." }) {
		return escape(key)
	}
	return strings.ReplaceAll(escape(key), "%2F", "/")
}

// s3Request turns a request to the console into one for the S3 handler. It keeps the method, body,
// forwardedHeaders, address and TLS state, so that policy conditions see the real client.
func s3Request(r *http.Request, s *sts.ConsoleSession, target *url.URL, allowed []string) *http.Request {
	inner := r.Clone(s3.AsConsoleUser(r.Context(), s.Credential, allowed))
	inner.URL, inner.RequestURI = target, target.RequestURI()
	inner.Host = "localhost" // names no bucket
	inner.Header = headersForS3(inner.Header)
	if r.ContentLength == 0 {
		inner.Header.Del("Expect")
	}
	return inner
}

// copyS3Headers copies the headers of an S3 response that cannot affect the browser.
func copyS3Headers(to, from http.Header, head bool) {
	for name, values := range from {
		name = http.CanonicalHeaderKey(name)
		switch {
		case head && slices.Contains(objectHeaders, name):
			to["X-Object-"+name] = values
		case strings.HasPrefix(name, "X-Amz-"), strings.HasPrefix(name, "X-Partstore-"),
			slices.Contains([]string{"Connection", "Content-Length", "Content-Type", "Etag", "Last-Modified", "Retry-After"}, name):
			to[name] = values
		}
	}
}
