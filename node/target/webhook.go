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
	return &webhook{url: t.URL, credentials: c, transport: &http.Transport{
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
		req.Header.Set("Authorization", "Bearer "+c.Secret)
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

func (w *webhook) close() { w.transport.CloseIdleConnections() }
