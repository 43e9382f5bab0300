package store

import (
	"cmp"
	"context"
	"net/http"
)

// Note has what the headers of a response say about a request.
type Note struct {
	RequestID string
	Versioned bool // it has a version ID
	Encrypted bool // the store encrypts the data, so an ETag need not be its MD5
}

type noteKey struct{}

// WithNote returns a context that makes each request fill in n.
func WithNote(ctx context.Context, n *Note) context.Context {
	return context.WithValue(ctx, noteKey{}, n)
}

type noting struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (n noting) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := n.next.RoundTrip(r)
	if note, wanted := r.Context().Value(noteKey{}).(*Note); wanted && err == nil {
		h := resp.Header
		note.RequestID = cmp.Or(h.Get("X-Qs-Request-Id"), h.Get("X-Amz-Request-Id"))
		note.Versioned = cmp.Or(h.Get("X-Qs-Version-Id"), h.Get("X-Amz-Version-Id"), "null") != "null"
		note.Encrypted = h.Get(sseHeader)+h.Get(customerHeader+"Algorithm") != ""
	}
	return resp, err
}
