package console

import (
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
)

// forwardedHeaders are the request headers that reach the S3 handler, besides those of proxies. A final * matches any
// text. Signature headers are left out, because the session replaces the signature.
var forwardedHeaders = strings.Fields(`
	User-Agent Referer Expect Range
	Content-Disposition Content-Encoding Content-Language Content-Length Content-Md5 Content-Type Expires
	If-Match If-None-Match If-Modified-Since If-Unmodified-Since X-Amz-If-Match-*
	X-Amz-Meta-* X-Amz-Tagging X-Amz-Storage-Class X-Amz-Website-Redirect-Location X-Amz-Server-Side-Encryption*
	X-Amz-Checksum-* X-Amz-Sdk-Checksum-Algorithm X-Amz-Mp-Object-Size X-Amz-Write-Offset-Bytes
	X-Amz-Copy-Source* X-Amz-Metadata-Directive X-Amz-Tagging-Directive X-Amz-Rename-Source* X-Amz-Client-Token
	X-Amz-Acl X-Amz-Grant-* X-Amz-Object-Ownership X-Amz-Expected-Bucket-Owner X-Amz-Source-Expected-Bucket-Owner
	X-Amz-Object-Lock-* X-Amz-Bucket-Object-Lock-* X-Amz-Bypass-Governance-Retention
	X-Amz-Object-Attributes X-Amz-Optional-Object-Attributes X-Amz-Max-Parts X-Amz-Part-Number-Marker
	X-Amz-Transition-Default-Minimum-Object-Size X-Amz-Skip-Destination-Validation`)

// storedCacheControl carries the Cache-Control of an object. Browsers and proxies set the plain header themselves.
const storedCacheControl = "X-Object-Cache-Control"

func isForwarded(name string) bool {
	return front.IsForwardingHeader(name) || slices.ContainsFunc(forwardedHeaders, func(pattern string) bool {
		start, open := strings.CutSuffix(pattern, "*")
		return name == start || open && strings.HasPrefix(name, start)
	})
}

// checkHeaders refuses the S3 headers that would have no effect. CloudFront adds X-Amz-Cf-Id to every request.
func checkHeaders(header http.Header) error {
	for name := range header {
		if strings.HasPrefix(name, "X-Amz-") && !strings.HasPrefix(name, "X-Amz-Cf-") && !isForwarded(name) {
			return invalid("The console does not accept the header %.100s.", name)
		}
	}
	return nil
}

// headersForS3 returns the headers of a request as the S3 handler gets them.
func headersForS3(from http.Header) http.Header {
	to := http.Header{}
	for name, values := range from {
		if name == storedCacheControl {
			to["Cache-Control"] = values
		} else if isForwarded(name) {
			to[name] = values
		}
	}
	return to
}
