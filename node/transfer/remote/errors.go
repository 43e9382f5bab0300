package remote

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"
)

const (
	maxErrorDocument = 64 << 10
	maxErrorText     = 300
)

var (
	// ErrStalled means that the store made no progress for Config.Stall.
	ErrStalled = errors.New("the store stopped responding")
	// ErrMalformed means that a response is not the S3 document that was asked for.
	ErrMalformed = errors.New("the response is not a valid S3 document")
	// ErrNotS3 means that something other than an S3 store has responded, such as a proxy in front
	// of a store that is down.
	ErrNotS3 = errors.New("the response is not from an S3 store")
	// ErrOrder means that a listing is not sorted by the bytes of its keys, or does not advance.
	ErrOrder = errors.New("the store does not list its keys in byte order")
)

// Error is an error response of the store. Code and Message are short and printable; responses to
// HEAD have neither.
type Error struct {
	Status        int
	Code, Message string
	Header        http.Header
}

func (e *Error) Error() string {
	text := fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status))
	if e.Code != "" {
		text = fmt.Sprintf("%d %s", e.Status, e.Code)
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	if region := e.Header.Get("X-Amz-Bucket-Region"); region != "" && e.Status <= http.StatusBadRequest {
		text += " (the bucket is in region " + printable(region) + ")"
	}
	return text
}

// Status returns the HTTP status of the *Error in err, or 0.
func Status(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

// Code returns the S3 error code of the *Error in err, or "".
func Code(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// FromS3 reports whether err has an S3 error document. Proxies send errors without one, and so does
// every response to HEAD.
func FromS3(err error) bool { return Code(err) != "" }

// AboutKMSKey reports whether the store has failed a request because of an object's KMS key or its key service.
// The codes start with "KMS." at Amazon and with "kms:" in MinIO. Partstore's 403 and 503 have general codes.
func AboutKMSKey(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (strings.HasPrefix(strings.ToLower(e.Code), "kms") || strings.Contains(e.Message, "KMS key"))
}

// KMSKeyLost reports whether a download has failed because the object's KMS key no longer exists.
func KMSKeyLost(err error) bool {
	code := Code(err)
	return code == "KMS.NotFoundException" || code == "kms:KeyNotFound"
}

func (c *Client) newError(resp *http.Response, document []byte) *Error {
	var body struct{ Code, Message string }
	_ = xml.Unmarshal(document, &body) // a proxy may respond with anything
	if c.token != "" {                 // a store may quote the token that it refuses
		hide := strings.NewReplacer(c.token, "[redacted]")
		body.Code, body.Message = hide.Replace(body.Code), hide.Replace(body.Message)
	}
	return &Error{Status: resp.StatusCode, Code: printable(body.Code), Message: printable(body.Message), Header: resp.Header}
}

// printable makes another store's text fit for logs and registry rows.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(s[:min(len(s), maxErrorText)], ""))
}
