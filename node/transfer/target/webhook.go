package target

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// maxWebhookResponse limits the header of a response, and how much of its body is read.
const maxWebhookResponse = 64 << 10

// webhook posts messages. It uses a Transport without a Client, so nothing follows redirects.
type webhook struct {
	url         string
	credentials credentials
	transport   *http.Transport
}

func newWebhook(t metadata.Target, c credentials, roots *x509.CertPool) *webhook {
	return &webhook{url: PublicURL(t) + c.Path, credentials: c, transport: &http.Transport{
		DialContext:            (&net.Dialer{Timeout: sendTimeout}).DialContext,
		TLSClientConfig:        &tls.Config{RootCAs: roots},
		TLSHandshakeTimeout:    sendTimeout,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxWebhookResponse,
		MaxIdleConnsPerHost:    64,
		IdleConnTimeout:        idleTimeout,
	}}
}

func (w *webhook) send(ctx context.Context, m Message) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(m.Body))
	if err != nil {
		return err
	}
	req.URL.RawQuery = w.credentials.Query
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Partstore")
	// Lets the transport send the request again if the server had closed an idle connection. A nil
	// value is not sent.
	req.Header["Idempotency-Key"] = nil
	if c := w.credentials; c.User != "" {
		req.SetBasicAuth(c.User, c.Secret)
	} else if c.Secret != "" {
		req.Header.Set("Authorization", authorization(c.Secret))
	}
	resp, err := w.transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxWebhookResponse) // only to reuse the connection

	code := resp.StatusCode
	if code/100 == 2 {
		return nil
	}
	err = fmt.Errorf("the webhook responded with %d %s", code, http.StatusText(code))
	switch {
	case code/100 == 3:
		return fmt.Errorf("%w; redirects are not followed", err)
	case code == http.StatusBadRequest || code == http.StatusRequestEntityTooLarge || code == http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return err
}

// authorization returns the Authorization header for a secret.
func authorization(secret string) string {
	if afterScheme(secret) != "" {
		return secret
	}
	return "Bearer " + secret
}

// afterScheme returns the rest of a secret that begins with an authentication scheme, or else "". As at
// MinIO, the first of two words is a scheme. A longer passphrase remains a bearer token.
func afterScheme(secret string) string {
	words := strings.Fields(secret)
	if len(words) == 2 || len(words) > 2 && (strings.EqualFold(words[0], "Bearer") || strings.Contains(words[1], "=")) {
		_, rest, _ := strings.Cut(secret, words[0])
		return strings.TrimSpace(rest)
	}
	return ""
}

func (w *webhook) close() { w.transport.CloseIdleConnections() }
