package sts

import (
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/front"
)

// Route sends STS requests to one handler, and all others to the S3 API, which shares the port.
func Route(sts, s3 http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if isRequest(r) {
			sts.ServeHTTP(w, r)
		} else {
			s3.ServeHTTP(w, r)
		}
	}
}

// isRequest reports whether a request is for the STS API. No S3 operation looks like one, even on
// the host name of a bucket, so the host does not matter and sts.example.com works.
func isRequest(r *http.Request) bool {
	path, rawQuery := front.SplitTarget(r.RequestURI)
	switch {
	case path != "/", r.Method != http.MethodGet && r.Method != http.MethodPost:
		return false
	case strings.Contains("&"+rawQuery, "&Action="):
		return true
	}
	// On the host name of a bucket, S3 has POST /?delete and form uploads, which are multipart.
	mediaType, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	isForm := rawQuery == "" && strings.EqualFold(strings.TrimSpace(mediaType), "application/x-www-form-urlencoded")
	return r.Method == http.MethodPost && (isForm || strings.Contains(r.Header.Get("Authorization"), "/sts/aws4_request"))
}

// ServeStarting responds for a node that has not found its cluster yet.
func ServeStarting(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Retry-After", "1")
	w.Header().Set("Connection", "close")
	writeError(w, newRequestID(), refuse(serviceUnavailable, "The node is starting."))
}

// ServeUnencrypted responds to a plain HTTP request on a TLS port.
func ServeUnencrypted(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Connection", "close")
	writeError(w, newRequestID(), &refusal{validationError, front.TLSRequired})
}
