package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"reflect"
)

const binaryContent = "application/octet-stream"

// Download is an answer that writes a binary response.
type Download func(io.Writer) error

// DownloadEndpoint declares a route with request Q and a binary response.
type DownloadEndpoint[Q any] Endpoint[Q, None]

// HandleDownload is like Endpoint.Handle. An error of f after its first write cuts the
// connection, so that the response lacks its end.
func (e DownloadEndpoint[Q]) HandleDownload(f func(context.Context, Q, io.Writer) error) Binding {
	return Binding{Route: e.route, Answer: func(_ http.ResponseWriter, r *http.Request) (any, error) {
		q := e.defaults
		if err := e.route.decode(r, &q); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		return Download(func(w io.Writer) error { return f(r.Context(), q, w) }), nil
	}}
}

// Download sends a request, and returns its binary response, which the caller must close.
func (e DownloadEndpoint[Q]) Download(ctx context.Context, c *Client, q Q) (io.ReadCloser, error) {
	resp, err := e.route.send(ctx, c, q)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// UploadEndpoint declares a route with a binary request body and response R. Q must be None or have query parameters.
type UploadEndpoint[Q, R any] Endpoint[Q, R]

// HandleUpload is like Endpoint.Handle, and also passes the body to f.
func (e UploadEndpoint[Q, R]) HandleUpload(f func(context.Context, Q, io.Reader) (R, error)) Binding {
	return Binding{Route: e.route, Upload: true, Answer: func(w http.ResponseWriter, r *http.Request) (any, error) {
		withoutBody := *r
		withoutBody.Body = http.NoBody
		return Endpoint[Q, R](e).Handle(func(ctx context.Context, q Q) (R, error) { return f(ctx, q, r.Body) }).Answer(w, &withoutBody)
	}}
}

// Upload is like Endpoint.Call, and sends body with the request. It does not close body.
func (e UploadEndpoint[Q, R]) Upload(ctx context.Context, c *Client, q Q, body io.Reader) (response R, _ error) {
	for {
		resp, err := c.request(ctx, e.route.Pattern, e.route.encodeQuery(reflect.ValueOf(q)), io.NopCloser(body), binaryContent)
		switch {
		case err == nil:
			defer resp.Body.Close()
			err = e.route.receive(ctx, resp.Body, &response)
			return response, err
		case c.next == nil || !isUnsent(err):
			return response, err
		}
		c = c.next
	}
}
