package transit

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	maxResponseSize = 256 << 10
	maxRedirects    = 2 // a standby, and one more if the leader has just changed

	// Vault's own client also retries twice. It waits longer, but here a download waits for the result.
	maxRetries       = 2
	firstRetryDelay  = 100 * time.Millisecond
	retryDelayFactor = 5
)

var (
	errDenied      = errors.New("permission denied by Vault")
	errClosed      = errors.New("the Vault client is closed")
	errBadResponse = errors.New("unexpected response: check that vault_address and the mount belong to Vault or OpenBao")
)

// fields is the body of a request.
type fields map[string]string

// seconds is a duration in a response.
type seconds uint32

func (s seconds) duration() time.Duration { return time.Duration(s) * time.Second }

// response has the fields that the client uses from all endpoints.
type response struct {
	Errors []string `json:"errors"`
	Data   struct {
		Ciphertext string `json:"ciphertext"`
		Plaintext  []byte `json:"plaintext"`

		TTL         seconds `json:"ttl"` // that a token has left; 0 if it does not expire
		CreationTTL seconds `json:"creation_ttl"`
	} `json:"data"`
	Auth struct {
		Token     string  `json:"client_token"`
		Renewable bool    `json:"renewable"`
		TTL       seconds `json:"lease_duration"` // 0 if the token does not expire
	} `json:"auth"`
}

// statusError is a response with a status other than 200.
type statusError struct {
	status int
	reason error
}

func (e *statusError) Error() string { return e.reason.Error() }
func (e *statusError) Unwrap() error { return e.reason }

// statusOf returns the HTTP status behind an error, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	return 0
}

// post sends a request, and repeats it after a transient error. A login has no token.
func (c *Client) post(ctx context.Context, path, token string, body fields) (*response, error) {
	delay := c.retryDelay
	for retries := 0; ; retries++ {
		r, err := c.request(ctx, http.MethodPost, path, token, body)
		if !isTransient(statusOf(err)) || retries == maxRetries || tick.Sleep(ctx, delay) != nil {
			return r, err
		}
		delay *= retryDelayFactor
	}
}

// isTransient reports whether a status is worth a retry. 412 comes from a standby that lags behind.
func isTransient(status int) bool {
	return status == http.StatusPreconditionFailed || status/100 == 5 && status != http.StatusNotImplemented
}

// request makes one attempt. body may be nil.
func (c *Client) request(ctx context.Context, method, path, token string, body fields) (*response, error) {
	if c.open.Err() != nil {
		return nil, errClosed
	}
	var encoded []byte
	if body != nil {
		encoded, _ = json.Marshal(body) // never fails for strings
	}
	req, err := http.NewRequestWithContext(ctx, method, c.config.Address+"/v1/"+path, bytes.NewReader(encoded))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Vault-Request", "true") // Vault Agent and Vault Proxy can require it
	// With this entry, which is not sent, net/http repeats the request if an idle connection turns out to be closed.
	req.Header["Idempotency-Key"] = nil
	if token != "" {
		req.Header.Set("X-Vault-Token", token)
	}
	if c.config.Namespace != "" {
		req.Header.Set("X-Vault-Namespace", c.config.Namespace)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, connectionError(ctx, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseSize+1))
	if err != nil {
		return nil, connectionError(ctx, err)
	}
	var r response
	valid := len(text) <= maxResponseSize && json.Unmarshal(text, &r) == nil
	switch {
	case resp.StatusCode != http.StatusOK:
		return nil, &statusError{resp.StatusCode, reason(resp.StatusCode, strings.Join(r.Errors, "\n"))}
	case !valid:
		return nil, errBadResponse
	}
	return &r, nil
}

// checkRedirect follows a standby's redirect to the active server. The new request carries the token and
// the body, so it must go to the same path and be protected as well as the first. A refused redirect
// becomes the response.
func (c *Client) checkRedirect(req *http.Request, via []*http.Request) error {
	to, from := req.URL, via[len(via)-1].URL
	protected := to.Scheme == "https" || (from.Scheme == "http" && (c.config.AllowHTTP || isLoopback(to)))
	if req.Response.StatusCode != http.StatusTemporaryRedirect || len(via) > maxRedirects ||
		!isServer(to) || !protected || to.RequestURI() != from.RequestURI() {
		return http.ErrUseLastResponse
	}
	return nil
}

// reasons maps a part of the service's error text to a message. The text itself is never passed on,
// because the service or a proxy could repeat a part of the request in it.
var reasons = []struct{ text, message string }{
	{"is sealed", "Vault is sealed"},
	{"key not found", "no such key in Vault"},
	{"too old", "the key version is below the key's min_decryption_version in Vault"},
	{"too new", "Vault does not have this key version: the key was replaced, or restored from an older backup"},
	{"message authentication failed", "the key in Vault does not match the ciphertext: the key was replaced, or the ciphertext is damaged"},
	{"invalid ciphertext", "Vault reports an invalid ciphertext"},
	{"'context'", "the key in Vault needs a derivation context: use a key without derived=true"},
	{"not supported for key type", "the key in Vault cannot encrypt: use a key of type aes256-gcm96"},
	{"soft-deleted", "the key is soft-deleted in Vault"},
	{"namespace not found", "no such namespace in Vault: check vault_namespace"},
	{"no handler for route", "no such mount in Vault"},
	{"unsupported path", "the mount in Vault is of another type"},
}

func reason(status int, text string) error {
	if status == http.StatusForbidden {
		return errDenied
	}
	for _, r := range reasons {
		if strings.Contains(text, r.text) {
			return errors.New(r.message)
		}
	}
	message := "Vault returned an error: see its log"
	switch {
	case status/100 == 2:
		return errBadResponse
	case status/100 == 3:
		message = "refused a redirect from Vault: check vault_address, and api_addr on the Vault servers"
	case status == http.StatusNotFound:
		message = "Vault has no such endpoint: check vault_address and the mount"
	case status == http.StatusTooManyRequests:
		message = "a rate limit of Vault was exceeded"
	case status == http.StatusBadGateway || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout:
		message = "Vault is unavailable"
	case status == http.StatusBadRequest && text == "":
		message = "Vault rejected the request: check whether vault_address needs https://"
	}
	return fmt.Errorf("%s (HTTP %d)", message, status)
}

// connectionError passes on only errors that cannot quote a response, as some from net/http do.
func connectionError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return contextError(ctx)
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("cannot verify the TLS certificate of Vault (see vault_ca_file): %w", e.Err)
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("Vault is unreachable: %w", e)
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return errors.New("vault_address uses https://, but the server does not use TLS")
	}
	return errors.New("Vault is unreachable: the connection ended without a valid response")
}

func contextError(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("Vault did not respond in time: %w", ctx.Err())
	}
	return ctx.Err()
}
