package console

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/node/api/sts"
)

// previewTypes are the only stored types that /content keeps. Any other could run in the console's
// origin: script-src 'self' executes a response with a JavaScript type despite all other headers.
var previewTypes = strings.Fields(`image/png image/jpeg image/gif image/webp image/avif
	video/mp4 video/webm video/ogg audio/mp4 audio/webm audio/mpeg audio/ogg`)

var errInvalidTicket = refuse(http.StatusForbidden, "InvalidTicket", "This download link is invalid or has expired. Start the download again in the console.")

// objectName is an object version in the body of a request.
type objectName struct {
	Bucket    string `json:"bucket"`
	Key       string `json:"key"`
	VersionID string `json:"version_id"`
}

func (o objectName) target() *url.URL {
	query := url.Values{}
	if o.VersionID != "" {
		query.Set("versionId", o.VersionID)
	}
	return pathStyle(o.Bucket, o.Key, query)
}

// link is a URL that works without a session.
type link struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

// readRequest returns a GetObject or HeadObject request.
func readRequest(r *http.Request, s *sts.ConsoleSession, o objectName) *http.Request {
	return bareRequest(r, s, o.target(), "GetObject", "HeadObject")
}

// bareRequest returns an S3 request with no body, and only the headers that describe the client.
func bareRequest(r *http.Request, s *sts.ConsoleSession, target *url.URL, allowed ...string) *http.Request {
	inner := s3Request(r, s, target, allowed)
	inner.Body, inner.ContentLength = http.NoBody, 0
	maps.DeleteFunc(inner.Header, func(name string, _ []string) bool {
		return name != "User-Agent" && name != "Referer" && !front.IsForwardingHeader(name)
	})
	return inner
}

func copyHeaders(to, from http.Header, names ...string) {
	for _, name := range names {
		if values := from[name]; values != nil {
			to[name] = values
		}
	}
}

// checkReadable returns the ETag of an object that the user may download, and otherwise S3's error.
func (h *handler) checkReadable(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession, o objectName) (string, error) {
	if o.Bucket == "" || o.Key == "" {
		return "", invalid("The fields bucket and key are required.")
	}
	response := h.tryRead(w, readRequest(r, s, o))
	if response.status != http.StatusNotModified {
		return "", response.refusal()
	}
	return response.header.Get("ETag"), nil
}

// tryRead gets status 304 if a request may read its object. It sends a conditional GET, which reads
// no data, because QingStor policies treat HEAD separately.
func (h *handler) tryRead(w http.ResponseWriter, inner *http.Request) *relay {
	const firstByte = "bytes=0-0" // looks up only the first part
	response := h.probe(w, inner, http.MethodGet, http.Header{"If-None-Match": {"*"}, "Range": {firstByte}})
	if response.status != http.StatusNotModified {
		return response
	}
	// A KMS key is checked only when data is read, so read one byte of an object that has one.
	head := h.probe(w, inner, http.MethodHead, nil).header
	if m, _ := sse.FromHeader(head); !m.IsKMS() {
		return response
	}
	header := http.Header{"Range": {firstByte}}
	if head.Get("Content-Length") == "0" { // has no first byte
		header = http.Header{"If-Match": {head.Get("ETag")}}
	}
	if read := h.probe(w, inner, http.MethodGet, header); read.status >= http.StatusBadRequest {
		return read
	}
	return response
}

// probe sends a copy of a request with another method and more headers. Nothing reaches the client.
func (h *handler) probe(w http.ResponseWriter, inner *http.Request, method string, header http.Header) *relay {
	inner = inner.Clone(inner.Context())
	inner.Method = method
	maps.Copy(inner.Header, header)
	response := newRelay(w, func(int, http.Header) bool { return false })
	h.S3.ServeHTTP(response, inner)
	return response
}

// issueTicket returns a URL for downloads and previews, which cannot send a bearer token.
func (h *handler) issueTicket(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	var o objectName
	if err := readJSON(w, r, &o); err != nil {
		return err
	}
	etag, err := h.checkReadable(w, r, s, o)
	if err != nil {
		return err
	}
	token, expires, err := h.Sessions.IssueTicket(s, sts.Ticket{Bucket: o.Bucket, Key: o.Key, VersionID: o.VersionID, ETag: etag})
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, link{"content?ticket=" + token, expires.UTC()})
}

// getContent serves the object of a ticket, and authorizes each request again.
func (h *handler) getContent(w http.ResponseWriter, r *http.Request) error {
	s, ticket, err := h.Sessions.OpenTicket(r.Context(), r.URL.Query().Get("ticket"))
	if errors.Is(err, sts.ErrSessionEnded) || ticket.Selection != "" {
		return errInvalidTicket
	}
	if err != nil {
		return err
	}
	inner := readRequest(r, s, objectName{ticket.Bucket, ticket.Key, ticket.VersionID})
	copyHeaders(inner.Header, r.Header, "Range", "If-Range")
	inner.Header.Set("If-Match", ticket.ETag)
	response := newRelay(w, func(status int, from http.Header) bool {
		copyHeaders(w.Header(), from, "Content-Range", "Retry-After", "X-Amz-Request-Id")
		if status != http.StatusOK && status != http.StatusPartialContent {
			return false
		}
		copyHeaders(w.Header(), from, "Content-Length", "Accept-Ranges", "Etag", "Last-Modified")
		w.Header().Set("Content-Type", safeType(from.Get("Content-Type")))
		w.Header().Set("Content-Disposition", attachment(ticket.Key))
		if r.URL.Query().Has("pdf") {
			showAsPDF(w.Header())
		}
		return true
	})
	switch h.S3.ServeHTTP(response, inner); {
	case response.forward:
		return nil
	case response.status == http.StatusPreconditionFailed:
		return refuse(response.status, "ObjectChanged", "The object has been replaced. Start the download again in the console.")
	}
	return response.refusal()
}

// showAsPDF passes a download to the browser's PDF viewer, which has its own origin. With this type
// and nosniff, no content can become a page or a script.
func showAsPDF(header http.Header) {
	header.Set("Content-Type", "application/pdf")
	header.Set("Content-Disposition", strings.Replace(header.Get("Content-Disposition"), "attachment", "inline", 1))
	allowFrame(header, "sandbox")
}

func safeType(stored string) string {
	if slices.Contains(previewTypes, stored) {
		return stored
	}
	return "application/octet-stream"
}

// attachment returns a Content-Disposition with the last segment of a key as the file name. It
// replaces control characters, including those that would disguise the name's extension.
func attachment(key string) string {
	key = strings.TrimRight(key, "/")
	name := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\\' {
			return '_'
		}
		return r
	}, key[strings.LastIndexByte(key, '/')+1:])
	if strings.Trim(name, ". ") == "" {
		name = "download"
	}
	return "attachment; filename*=UTF-8''" + escape(name)
}
