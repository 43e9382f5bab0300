// Package qsclient is a small QingStor client for this project's load generator and tests. It sends
// signed path-style requests to one endpoint, does not retry, and returns the status and request ID
// of every response. Applications should use the official SDK.
package qsclient

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/terminal"
)

// Client sends requests to one endpoint. It is safe for concurrent use.
type Client struct {
	Endpoint        string // such as "http://127.0.0.1:7070"
	AccessKeyID     string
	SecretAccessKey string
	HTTP            *http.Client // required
}

// Error is a response whose status is not the operation's success status.
type Error struct {
	Status    int
	Code      string // QingStor's error code, "" if the response had none
	Message   string
	RequestID string
	OtherAPI  bool // an S3 server answered a QingStor request, or the reverse
}

func (e *Error) Error() string {
	return fmt.Sprintf("status %d %s: %s (request %s)", e.Status, terminal.Line(e.Code), terminal.Line(e.Message), e.RequestID)
}

// Request is one request. Body may be nil; Size is its length.
type Request struct {
	Method, Bucket, Key string
	Query               url.Values // a key with the value "" is sent as "key="
	Header              http.Header
	Body                io.Reader
	Size                int64
}

// Do signs and sends a request, and returns the response regardless of its status. The caller must close the body.
func (c *Client) Do(ctx context.Context, r Request) (*http.Response, error) {
	path := "/"
	if r.Bucket != "" {
		path += r.Bucket
		if r.Key != "" {
			path += "/" + escapeKey(r.Key)
		}
	}
	target := c.Endpoint + path
	if len(r.Query) > 0 {
		target += "?" + r.Query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, target, r.Body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = r.Size
	if r.Size == 0 {
		req.Body = http.NoBody
	}
	maps.Copy(req.Header, r.Header)
	req.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	mac := hmac.New(sha256.New, []byte(c.SecretAccessKey))
	mac.Write([]byte(stringToSign(req, path, r.Query)))
	req.Header.Set("Authorization", "QS "+c.AccessKeyID+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return c.HTTP.Do(req)
}

// signed lists this client's query parameters that are included in the signature.
var signed = []string{
	"acl", "append", "cname", "cors", "delete", "image", "lifecycle", "logging", "mirror", "notification", "part_number", "policy", "position",
	"replication", "stats", "upload_id", "uploads", "version_id", "versioning", "versions",
}

// stringToSign returns the string to sign for QingStor's Authorization header.
func stringToSign(req *http.Request, path string, query url.Values) string {
	var sub []string
	for _, key := range signed {
		if !query.Has(key) {
			continue
		}
		if v := query.Get(key); v != "" {
			key += "=" + v
		}
		sub = append(sub, key)
	}
	resource := path
	if len(sub) > 0 {
		resource += "?" + strings.Join(sub, "&")
	}
	h := req.Header
	return strings.Join([]string{req.Method, h.Get("Content-MD5"), h.Get("Content-Type"), h.Get("Date"), canonicalHeaders(h) + resource}, "\n")
}

func canonicalHeaders(h http.Header) string {
	var lines []string
	for name, values := range h {
		if lower := strings.ToLower(name); strings.HasPrefix(lower, "x-qs-") {
			lines = append(lines, lower+":"+strings.TrimSpace(values[0])+"\n")
		}
	}
	// Sort by name, because sorting whole lines would put "a-b:" before "a:".
	slices.SortFunc(lines, func(a, b string) int {
		return strings.Compare(a[:strings.IndexByte(a, ':')], b[:strings.IndexByte(b, ':')])
	})
	return strings.Join(lines, "")
}

func escapeKey(key string) string {
	var b strings.Builder
	for i := range len(key) {
		switch c := key[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-_.~/=", c) >= 0:
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// maxAnswer limits the size of a response that is read into memory.
const maxAnswer = 16 << 20

// call sends a request and expects the status want. It decodes the JSON response into out, unless out is nil.
func (c *Client) call(ctx context.Context, want int, r Request, out any) (http.Header, error) {
	resp, err := c.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if resp.StatusCode != want {
		return nil, newError(resp, body)
	}
	if err == nil && out != nil {
		err = json.Unmarshal(body, out)
	}
	return resp.Header, err
}

func newError(resp *http.Response, body []byte) error {
	e := &Error{Status: resp.StatusCode, RequestID: resp.Header.Get("X-Qs-Request-Id")}
	e.OtherAPI = e.RequestID == "" && (resp.Header.Get("X-Amz-Request-Id") != "" || bytes.Contains(body, []byte("<Error>")))
	var answer struct{ Code, Message string }
	if json.Unmarshal(body, &answer) == nil {
		e.Code, e.Message = answer.Code, answer.Message
	}
	return e
}

// CreateBucket creates a bucket. If the bucket exists, it returns an *Error with status 409.
func (c *Client) CreateBucket(ctx context.Context, bucket string) error {
	_, err := c.call(ctx, http.StatusCreated, Request{Method: http.MethodPut, Bucket: bucket}, nil)
	return err
}

// DeleteBucket deletes an empty bucket.
func (c *Client) DeleteBucket(ctx context.Context, bucket string) error {
	_, err := c.call(ctx, http.StatusNoContent, Request{Method: http.MethodDelete, Bucket: bucket}, nil)
	return err
}

// Initiate opens an upload and returns its ID.
func (c *Client) Initiate(ctx context.Context, bucket, key string) (uploadID string, err error) {
	var answer struct {
		UploadID string `json:"upload_id"`
	}
	_, err = c.call(ctx, http.StatusOK, Request{Method: http.MethodPost, Bucket: bucket, Key: key, Query: url.Values{"uploads": {""}}}, &answer)
	return answer.UploadID, err
}

// PutPart sends one part and returns its ETag without quotes.
func (c *Client) PutPart(ctx context.Context, bucket, key, uploadID string, number int, body io.Reader, size int64) (etag string, err error) {
	h, err := c.call(ctx, http.StatusCreated, Request{
		Method: http.MethodPut, Bucket: bucket, Key: key, Body: body, Size: size,
		Query: url.Values{"upload_id": {uploadID}, "part_number": {strconv.Itoa(number)}},
	}, nil)
	return strings.Trim(h.Get("ETag"), `"`), err
}

// Part is a part in a List Parts response or a Complete request.
type Part struct {
	Number int    `json:"part_number"`
	Size   int64  `json:"size"`
	ETag   string `json:"etag"`
}

// PartPage is one page of List Parts; Count is the total number of parts.
type PartPage struct {
	Count int    `json:"count"`
	Parts []Part `json:"object_parts"`
}

// ListParts returns up to limit parts with numbers above after (-1: all).
func (c *Client) ListParts(ctx context.Context, bucket, key, uploadID string, after, limit int) (page PartPage, err error) {
	query := url.Values{"upload_id": {uploadID}, "limit": {strconv.Itoa(limit)}}
	if after >= 0 {
		query.Set("part_number_marker", strconv.Itoa(after))
	}
	_, err = c.call(ctx, http.StatusOK, Request{Method: http.MethodGet, Bucket: bucket, Key: key, Query: query}, &page)
	return page, err
}

// Complete completes an upload with the given parts.
func (c *Client) Complete(ctx context.Context, bucket, key, uploadID string, parts []Part) error {
	body, err := json.Marshal(map[string]any{"object_parts": parts})
	if err != nil {
		return err
	}
	_, err = c.call(ctx, http.StatusCreated, Request{
		Method: http.MethodPost, Bucket: bucket, Key: key, Query: url.Values{"upload_id": {uploadID}},
		Header: http.Header{"Content-Type": {"application/json"}}, Body: bytes.NewReader(body), Size: int64(len(body)),
	}, nil)
	return err
}

// Abort aborts an upload.
func (c *Client) Abort(ctx context.Context, bucket, key, uploadID string) error {
	_, err := c.call(ctx, http.StatusNoContent, Request{Method: http.MethodDelete, Bucket: bucket, Key: key, Query: url.Values{"upload_id": {uploadID}}}, nil)
	return err
}

// PutObject stores an object with one request.
func (c *Client) PutObject(ctx context.Context, bucket, key string, body io.Reader, size int64) error {
	_, err := c.call(ctx, http.StatusCreated, Request{Method: http.MethodPut, Bucket: bucket, Key: key, Body: body, Size: size}, nil)
	return err
}

// GetObject opens an object for reading; byteRange is a Range header value, or "" for the whole object. The caller
// closes the reader.
func (c *Client) GetObject(ctx context.Context, bucket, key, byteRange string) (io.ReadCloser, error) {
	r, want := Request{Method: http.MethodGet, Bucket: bucket, Key: key}, http.StatusOK
	if byteRange != "" {
		r.Header, want = http.Header{"Range": {byteRange}}, http.StatusPartialContent
	}
	resp, err := c.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != want {
		defer resp.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer)) // a partial body is still useful
		return nil, newError(resp, body)
	}
	return resp.Body, nil
}

// DeleteObject deletes an object. A missing object is not an error.
func (c *Client) DeleteObject(ctx context.Context, bucket, key string) error {
	_, err := c.call(ctx, http.StatusNoContent, Request{Method: http.MethodDelete, Bucket: bucket, Key: key}, nil)
	return err
}

// HeadObject returns the size of an object.
func (c *Client) HeadObject(ctx context.Context, bucket, key string) (size int64, err error) {
	h, err := c.call(ctx, http.StatusOK, Request{Method: http.MethodHead, Bucket: bucket, Key: key}, nil)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(h.Get("Content-Length"), 10, 64)
}

// Key is an object in a listing.
type Key struct {
	Key  string `json:"key"`
	Size int64  `json:"size"`
}

// KeyPage is one page of a listing; Next is the marker of the next one, "" at the end.
type KeyPage struct {
	Keys []Key  `json:"keys"`
	Next string `json:"next_marker"`
}

// List returns up to limit keys with a prefix, starting after marker. An empty marker starts at the first key.
func (c *Client) List(ctx context.Context, bucket, prefix, marker string, limit int) (page KeyPage, err error) {
	query := url.Values{"prefix": {prefix}, "marker": {marker}, "limit": {strconv.Itoa(limit)}}
	_, err = c.call(ctx, http.StatusOK, Request{Method: http.MethodGet, Bucket: bucket, Query: query}, &page)
	return page, err
}
