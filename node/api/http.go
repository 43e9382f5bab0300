package api

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/partstore/partstore/node/object"
)

// Send copies exactly length bytes.
func Send(w io.Writer, body io.Reader, length int64) error {
	n, err := io.Copy(w, body)
	if err != nil {
		return fmt.Errorf("send object: %w", err)
	}
	if n != length {
		return fmt.Errorf("send object: %d bytes of %d: %w", n, length, io.ErrUnexpectedEOF)
	}
	return nil
}

// ContentRange formats a span of an object for the Content-Range header.
func ContentRange(s object.Span, size int64) string {
	return fmt.Sprintf("bytes %d-%d/%d", s.Offset, s.Offset+s.Length-1, size)
}

// IsHeaderValue reports whether a server takes a text as the value of a header.
func IsHeaderValue(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
}

// Empty sends a response without a body, unless the operation failed: then it returns err.
func Empty(w http.ResponseWriter, status int, err error) error {
	if err != nil {
		return err
	}
	if status != http.StatusNoContent && status != http.StatusNotModified {
		w.Header().Set("Content-Length", "0")
	}
	w.WriteHeader(status)
	return nil
}

// Document sends a response with its type and length; some clients need both.
func Document(w http.ResponseWriter, status int, contentType string, body []byte) error {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // front.Answer records a failure
	return nil
}

// HasHeader reports whether h has the header that a route wants: "Name", "Name: prefix", or "" for any.
func HasHeader(h http.Header, wanted string) bool {
	name, prefix, _ := strings.Cut(wanted, ": ")
	values := h[name]
	return wanted == "" || len(values) > 0 && len(values[0]) >= len(prefix) && strings.EqualFold(values[0][:len(prefix)], prefix)
}
