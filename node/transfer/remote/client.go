// Package remote is a small client for one bucket of another S3 store. It contacts only the
// configured endpoint: it follows no redirects and takes no proxy or credentials from the
// environment. Keys and bodies reach the wire unchanged, and no request waits for ever.
package remote

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/transfer/inflight"
)

const (
	defaultRegion = "us-east-1"
	defaultStall  = time.Minute
	maxDocument   = 16 << 20 // 1,000 keys of 1,024 bytes take 3 MiB when encoded
	maxHeaders    = 256 << 10
	askFirstAbove = 1 << 20 // larger bodies are sent after "100 Continue"
	hashHeader    = "X-Amz-Content-Sha256"
	acceptHeader  = "Accept-Encoding"
	hashOfNothing = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

// Config identifies a bucket and the credentials for it.
type Config struct {
	Endpoint            string // http(s)://host[:port]
	VirtualHost         bool   // address the bucket as BUCKET.host instead of in the path
	Bucket              string
	Region              string // default us-east-1
	AccessKeyID, Secret string
	SessionToken        string         // of temporary credentials
	RootCAs             *x509.CertPool // nil: the public CAs
	Bandwidth           int64          // bytes per second for all bodies together; 0: no limit
	Stall               time.Duration  // how long the store may make no progress; default one minute
}

// Client sends requests to one bucket. It is safe for concurrent use.
type Client struct {
	endpoint    url.URL
	bucket      string
	virtualHost bool
	token       string
	signer      signature.Signer
	transport   http.RoundTripper
	pacer       *pacer
	stall       time.Duration
	header      http.Header // of every request
}

// New validates c. It does not contact the store.
func New(c Config) (*Client, error) {
	if err := checkBucket(c.Bucket); err != nil {
		return nil, err
	}
	return NewStore(c)
}

func checkBucket(name string) error {
	if name == "" || name == "." || name == ".." || strings.Contains(name, "/") {
		return fmt.Errorf("invalid bucket name %q", name)
	}
	return nil
}

// NewStore is like New, but accepts an empty Bucket. Such a client addresses the store itself.
func NewStore(c Config) (*Client, error) {
	u, err := url.Parse(c.Endpoint)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, errors.New("the URL of an S3 store must have the form https://HOST[:PORT] or http://HOST[:PORT]")
	case u.User != nil || u.Path != "" && u.Path != "/" || strings.ContainsAny(c.Endpoint, "?#"):
		return nil, errors.New("the URL of an S3 store must not contain credentials, a path or a query; give the bucket separately")
	case c.Bucket != "" && checkBucket(c.Bucket) != nil:
		return nil, checkBucket(c.Bucket)
	case c.AccessKeyID == "" || c.Secret == "":
		return nil, errors.New("an S3 store needs an access key ID and a secret")
	case c.Bandwidth < 0:
		return nil, errors.New("the bandwidth must not be negative")
	}
	var dialer func(context.Context, string, string) (net.Conn, error)
	if c.VirtualHost {
		if err := CheckVirtualHost(c.Endpoint, c.Bucket); err != nil {
			return nil, err
		}
		dialer = dial
	}
	if c.RootCAs == nil && u.Scheme == "https" {
		c.RootCAs = authorities.Public()
	}
	return &Client{
		endpoint:    url.URL{Scheme: u.Scheme, Host: u.Host},
		bucket:      c.Bucket,
		virtualHost: c.VirtualHost,
		token:       c.SessionToken,
		signer:      signature.Signer{AccessKeyID: c.AccessKeyID, Secret: c.Secret, Region: cmp.Or(c.Region, defaultRegion)},
		pacer:       newPacer(c.Bandwidth),
		stall:       cmp.Or(c.Stall, defaultStall),
		transport: &http.Transport{
			DialContext:            dialer,
			TLSClientConfig:        &tls.Config{RootCAs: c.RootCAs, MinVersion: tls.VersionTLS12},
			TLSHandshakeTimeout:    10 * time.Second,
			DisableCompression:     true, // an object with Content-Encoding: gzip must arrive as it is stored
			MaxIdleConnsPerHost:    inflight.Max + inflight.Min,
			IdleConnTimeout:        15 * time.Second, // Amazon closes idle connections after about 20 s
			ExpectContinueTimeout:  time.Second,
			MaxResponseHeaderBytes: maxHeaders,
		},
	}, nil
}

// NewLocal returns a client for a store inside this process, which transport serves. The file URL
// names the store in messages. bandwidth is as in Config.
func NewLocal(file url.URL, transport http.RoundTripper, bandwidth int64) *Client {
	return &Client{endpoint: file, signer: signature.Signer{Region: defaultRegion}, transport: transport, pacer: newPacer(bandwidth), stall: defaultStall}
}

// WithHeader returns a client that adds a header to every request. It shares the connections and the
// bandwidth limit of c.
func (c *Client) WithHeader(name, value string) *Client {
	with := *c
	with.header = http.Header{}
	maps.Copy(with.header, c.header)
	with.header.Set(name, value)
	return &with
}

// WithBucket returns a client for a bucket of the same store. It shares the connections and the
// bandwidth limit of c.
func (c *Client) WithBucket(name string) (*Client, error) {
	err := checkBucket(name)
	if err == nil && c.virtualHost {
		err = CheckVirtualHost(c.Endpoint(), name)
	}
	if err != nil {
		return nil, err
	}
	with := *c
	with.bucket = name
	return &with, nil
}

// MinIOAPI returns a client whose keys are the paths below /minio/ of the same store, where MinIO has its own APIs. It
// shares the connections and the bandwidth limit of c.
func (c *Client) MinIOAPI() *Client {
	with := *c
	with.bucket, with.virtualHost = "minio", false
	return &with
}

// DialWith makes c open its connections with dial. Call it before c is used.
func (c *Client) DialWith(dial func(ctx context.Context, network, addr string) (net.Conn, error)) {
	if network, ok := c.transport.(*http.Transport); ok {
		network.DialContext = dial
	}
}

// Close closes idle connections. Running requests continue.
func (c *Client) Close() {
	if network, ok := c.transport.(*http.Transport); ok {
		network.CloseIdleConnections()
	}
}

// Secure reports whether requests use TLS.
func (c *Client) Secure() bool { return c.endpoint.Scheme == "https" }

// Local reports whether the client is from NewLocal.
func (c *Client) Local() bool { return c.endpoint.Scheme == "file" }

// Bucket returns the name of the bucket.
func (c *Client) Bucket() string { return c.bucket }

// Endpoint returns the URL of the store.
func (c *Client) Endpoint() string { return c.endpoint.String() }

// Request is one S3 request.
type Request struct {
	Method string
	Key    string // "" addresses the bucket
	Query  url.Values
	// Header is signed, except for Accept-Encoding. The body is unsigned unless it has X-Amz-Content-Sha256.
	Header http.Header
	// Body must yield Size bytes. It is not closed, and it is not read after Do has failed or the
	// response has been closed.
	Body io.Reader
	Size int64
	// Unpaced exempts the request from the bandwidth limit, because a client is waiting for it.
	Unpaced bool
	// Anonymous sends the request without credentials.
	Anonymous bool
}

// Do sends r once. A status of 300 or more is an *Error. The caller closes the response's body.
func (c *Client) Do(ctx context.Context, r Request) (*http.Response, error) {
	x := newExchange(ctx, c.stall)
	req := &http.Request{Method: r.Method, URL: c.address(r), Header: make(http.Header, len(r.Header)+5)}
	maps.Copy(req.Header, c.header.Clone())
	for name, values := range r.Header {
		for _, v := range values {
			req.Header.Add(name, v) // the signer needs canonical names
		}
	}
	if c.token != "" && !r.Anonymous {
		req.Header.Set("X-Amz-Security-Token", c.token)
	}
	hash := hashOfNothing
	if r.Size > 0 {
		if r.Body == nil {
			x.end()
			return nil, errors.New("the request has a size but no body")
		}
		pace := c.throttleFor(ctx, r, r.Size)
		req.Body, req.ContentLength, hash = io.NopCloser(&upload{x, r.Body, pace}), r.Size, signature.UnsignedPayload
	}
	accepted := req.Header[acceptHeader]
	delete(req.Header, acceptHeader) // proxies rewrite it, which would break the signature
	if !r.Anonymous {
		c.signer.Sign(req, cmp.Or(req.Header.Get(hashHeader), hash), time.Now())
	}
	if accepted != nil {
		req.Header[acceptHeader] = accepted
	}
	req.Header.Set("User-Agent", "Partstore")
	if r.Size > askFirstAbove {
		req.Header.Set("Expect", "100-continue")
	}
	resp, err := c.transport.RoundTrip(req.WithContext(x.ctx))
	switch {
	case ctx.Err() != nil:
	case err != nil, resp.StatusCode == http.StatusServiceUnavailable, resp.StatusCode == http.StatusTooManyRequests:
		x.window.Overloaded()
	default:
		x.window.Answered()
	}
	if err != nil {
		err = x.explain(err)
		x.end()
		return nil, err
	}
	x.watchdog.Stop()
	body := &download{x, resp.Body, c.throttleFor(ctx, r, resp.ContentLength)}
	resp.Body = body
	if resp.StatusCode >= http.StatusMultipleChoices {
		defer resp.Body.Close()
		body.pacer = new(pacer)
		document, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorDocument)) // the status is enough
		return nil, c.newError(resp, document)
	}
	return resp, nil
}

// XML sends r and decodes the response into into, unless that is nil. An error document in a
// response with status 200, which CompleteMultipartUpload may send, is an *Error.
func (c *Client) XML(ctx context.Context, r Request, into any) error {
	r.Unpaced = true
	resp, err := c.Do(ctx, r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	document, err := io.ReadAll(io.LimitReader(resp.Body, maxDocument+1))
	if err != nil {
		return err
	}
	if len(document) > maxDocument {
		return fmt.Errorf("the response is larger than %d MiB", maxDocument>>20)
	}
	document = bytes.TrimSpace(document)
	switch root := rootOf(document); {
	case root == "Error":
		return c.newError(resp, document)
	case len(document) > 0 && (root == "" || strings.EqualFold(root, "html")):
		return fmt.Errorf("%w: %w", ErrNotS3, ErrMalformed)
	case into == nil:
		return nil
	}
	if err := xml.Unmarshal(document, into); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// rootOf returns the name of a document's first element, or "".
func rootOf(document []byte) string {
	d := xml.NewDecoder(bytes.NewReader(document))
	for {
		token, err := d.Token()
		if err != nil {
			return ""
		}
		if start, ok := token.(xml.StartElement); ok {
			return start.Name.Local
		}
	}
}
