package s3header

import (
	"net/http"
	"strings"
)

// AutoExtract is the user metadata with which a "snowball" upload asks MinIO to store the files in an archive,
// instead of the archive.
const AutoExtract = "X-Amz-Meta-Snowball-Auto-Extract"

// AsksToExtract reports whether headers turn on AutoExtract. Repeated values may have been joined.
func AsksToExtract(h http.Header) bool {
	return strings.Contains(strings.ToLower(h.Get(AutoExtract)), "true")
}
