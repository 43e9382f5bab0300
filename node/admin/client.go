package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/partstore/partstore/internal/tokenfile"
)

// maxAnswer limits the size of a response, in bytes. The largest is the report of an object of 10,000 parts with 32
// chunks each, about 100 MB.
const maxAnswer = 256 << 20

// Client calls the admin API of one node. Its errors wrap the sentinels of this
// package, or the context's error.
type Client struct {
	base  string
	token string
	http  *http.Client
	next  *Client // the fallback if this node is unreachable

	file *tokenfile.File // replaces token, unless it is nil
}

// NewClient returns a client of the API at base, such as
// "http://127.0.0.1:7073". The token may be empty.
func NewClient(base, token string) (*Client, error) {
	u, err := url.Parse(base)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, fmt.Errorf("%w: invalid address %q; use http://HOST:PORT or https://HOST:PORT", ErrInvalid, base)
	}
	// Ignore proxies from the environment: they would see the token, and usually cannot reach the node.
	direct := http.DefaultTransport.(*http.Transport).Clone()
	direct.Proxy = nil
	direct.MaxIdleConnsPerHost = MaxConcurrentCalls
	direct.WriteBufferSize = 64 << 10 // sends each piece of a streamed body with one system call instead of three
	return &Client{base: strings.TrimRight(base, "/"), token: token, http: &http.Client{Transport: direct}}, nil
}

// MaxConcurrentCalls is how many calls a client can make at once without opening connections again.
const MaxConcurrentCalls = 32

// FollowToken makes the client use the current token of the file from which its token was read, so that a long
// command survives a change of the token. Call it before the first request.
func (c *Client) FollowToken(path string) { c.file = tokenfile.Follow(path, c.token) }

// TokenFile asks for the file on the node's machine that holds its token.
func (c *Client) TokenFile(ctx context.Context) (TokenFile, error) {
	return public[TokenFile](TokenFilePath).Call(ctx, c, None{})
}

// Ready returns nil if the node can serve.
func (c *Client) Ready(ctx context.Context) error {
	return public[None]("/readyz").do(ctx, c, None{})
}

// public returns the client's side of a route that needs no token.
func public[R any](path string) Endpoint[None, R] {
	return Endpoint[None, R]{route: &Route{Pattern: "GET " + path, request: reflect.TypeFor[None]()}}
}

// Else returns a client that falls back to next if the node of c does not respond.
func (c *Client) Else(next *Client) *Client {
	both := *c
	if both.next = next; c.next != nil {
		both.next = c.next.Else(next)
	}
	return &both
}

// send sends a request to the first node that responds. A change goes to the next node only if it did not reach the
// previous one. An error response is returned as an error; otherwise the caller must close the body.
func (c *Client) send(ctx context.Context, route string, params url.Values, body []byte) (*http.Response, error) {
	resp, err := c.sendHere(ctx, route, params, body)
	if err == nil || c.next == nil || ctx.Err() != nil {
		return resp, err
	}
	again := isUnsent(err)
	if strings.HasPrefix(route, http.MethodGet) {
		again = errors.Is(err, ErrUnavailable) || errors.Is(err, ErrNotReady)
	}
	if !again {
		return nil, err
	}
	resp, other := c.next.send(ctx, route, params, body)
	if errors.Is(other, ErrUnavailable) {
		return nil, fmt.Errorf("%w; %w", err, other)
	}
	return resp, other
}

// isUnsent reports whether a request failed before it reached the node.
func isUnsent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// sendHere makes one request to the node of c.
func (c *Client) sendHere(ctx context.Context, route string, params url.Values, body []byte) (*http.Response, error) {
	if body == nil {
		return c.request(ctx, route, params, nil, "")
	}
	return c.request(ctx, route, params, bytes.NewReader(body), "application/json")
}

// request is sendHere for a body of any type.
func (c *Client) request(ctx context.Context, route string, params url.Values, body io.Reader, contentType string) (*http.Response, error) {
	method, path, _ := strings.Cut(route, " ")
	target := c.base + path
	if len(params) > 0 {
		target += "?" + params.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if body != nil {
		req.Header.Set("Content-Type", contentType)
	}
	token := c.token
	if c.file != nil {
		token = c.file.Token()
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if account, _ := ctx.Value(accountKey{}).(string); account != "" {
		req.Header.Set(AccountHeader, url.PathEscape(account))
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, unreachable(ctx, err)
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		err := parseError(resp.StatusCode, io.LimitReader(resp.Body, maxAnswer))
		return nil, errors.Join(err, resp.Body.Close())
	}
	if err := checkNothingIgnored(resp.Header); err != nil {
		return nil, errors.Join(err, resp.Body.Close())
	}
	return resp, nil
}

// unreachable marks err as ErrUnavailable, unless the caller ended the call.
func unreachable(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// parseError parses an error response. A response from another server, such as a proxy, is classified by its status.
func parseError(status int, body io.Reader) error {
	e := &Error{status: status}
	if err := json.NewDecoder(io.LimitReader(body, 64<<10)).Decode(e); err != nil {
		*e = Error{status: status}
	}
	return e
}
