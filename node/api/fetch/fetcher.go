// Package fetch downloads objects from web servers that the operator has allowed: when a QingStor
// client asks for it, and when a bucket with a mirror lacks an object.
package fetch

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// What may go wrong with a source.
var (
	ErrUpstream  = errors.New("the source failed")
	ErrInProcess = errors.New("the source is being fetched")
	ErrThrottled = errors.New("too many fetches")

	errNotAllowed = errors.New("fetch source not allowed")
)

const (
	maxFetches       = 8 // at a time
	maxRedirects     = 5
	fetchDialTimeout = 10 * time.Second
	fetchStall       = time.Minute // without a byte
)

// Fetcher downloads URLs on behalf of clients. A client chooses the URL, but must not gain the node's access to
// the network. So a Fetcher contacts only the servers that the operator listed, and only at public addresses,
// wherever a name or a redirect leads. It checks the address when it connects, and uses no proxy.
type Fetcher struct {
	hosts  []string // host, or host:port for other than the usual port
	public func(netip.Addr) bool
	client *http.Client

	slots *shares.Pool // fetches

	lifetime context.Context

	mu    sync.Mutex
	busy  map[string]bool // sources, by URL
	fills map[fillKey]*fill
}

// Config says what a Fetcher may contact.
type Config struct {
	// Hosts are the allowed servers: host, or host:port for other than the usual port.
	Hosts []string
	// Public reports whether an address may be contacted. Only tests set it, to reach their own
	// servers. Default: addresses of the public internet.
	Public func(netip.Addr) bool
	// Transport replaces the network, and with it the check of addresses. Only tests set it.
	Transport http.RoundTripper
	// Lifetime ends the downloads for mirrors, which outlast their clients. Default: it never ends.
	Lifetime context.Context
	// QueueTimeout is how long the queue of fetches may stand still. Default: 10s.
	QueueTimeout time.Duration
}

// SetQueueTimeout replaces Config.QueueTimeout. f may be nil.
func (f *Fetcher) SetQueueTimeout(timeout time.Duration) {
	if f != nil {
		f.slots.SetTimeout(timeout)
	}
}

// New returns nil if no host is named: then nothing is fetched.
func New(cfg Config) *Fetcher {
	if len(cfg.Hosts) == 0 {
		return nil
	}
	if cfg.Public == nil {
		cfg.Public = isPublic
	}
	if cfg.Lifetime == nil {
		cfg.Lifetime = context.Background()
	}
	f := &Fetcher{public: cfg.Public, lifetime: cfg.Lifetime, slots: shares.NewQueue(maxFetches, cmp.Or(cfg.QueueTimeout, 10*time.Second)), busy: map[string]bool{}, fills: map[fillKey]*fill{}}
	for _, host := range cfg.Hosts {
		f.hosts = append(f.hosts, strings.ToLower(host))
	}
	dialer := &net.Dialer{Timeout: fetchDialTimeout, Control: f.checkAddress}
	f.client = &http.Client{
		Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: authorities.Public()},
			DialContext:     dialer.DialContext, TLSHandshakeTimeout: fetchDialTimeout, ResponseHeaderTimeout: fetchStall,
			MaxResponseHeaderBytes: 64 << 10, DisableCompression: true, DisableKeepAlives: true,
		},
		CheckRedirect: func(r *http.Request, via []*http.Request) error {
			if len(via) > maxRedirects {
				return errors.New("too many redirects")
			}
			r.Header.Del("Referer")
			return f.checkURL(r.URL)
		},
	}
	if cfg.Transport != nil {
		f.client.Transport = cfg.Transport
	}
	return f
}

// checkURL refuses a host that the operator has not listed.
func (f *Fetcher) checkURL(u *url.URL) error {
	host, port := strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), u.Port()
	usual := port == "" || port == map[string]string{"http": "80", "https": "443"}[u.Scheme]
	if usual && slices.Contains(f.hosts, host) || port != "" && slices.Contains(f.hosts, net.JoinHostPort(host, port)) {
		return nil
	}
	return fmt.Errorf("%w: host %s", errNotAllowed, u.Host)
}

// checkAddress is called for each address before the dialer connects to it.
func (f *Fetcher) checkAddress(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	if !f.public(to.Addr()) {
		return fmt.Errorf("%w: address %s", errNotAllowed, to.Addr())
	}
	return nil
}

// public6 is all of IPv6 that is assigned to the public network.
var public6 = netip.MustParsePrefix("2000::/3")

// reserved are the ranges that lead into some network that is not the public
// one, or to an IPv4 address in another form, beyond those netip knows.
var reserved = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("192.88.99.0/24"), netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("203.0.113.0/24"), netip.MustParsePrefix("240.0.0.0/4"),
	netip.MustParsePrefix("2001::/23"), // Teredo and others
	netip.MustParsePrefix("2001:db8::/32"),
	netip.MustParsePrefix("2002::/16"), // 6to4
	netip.MustParsePrefix("3fff::/16"),
}

// isPublic reports whether an address is one of the public network.
func isPublic(a netip.Addr) bool {
	a = a.Unmap()
	return a.Zone() == "" && a.IsGlobalUnicast() && !a.IsPrivate() && (a.Is4() || public6.Contains(a)) &&
		!slices.ContainsFunc(reserved, func(p netip.Prefix) bool { return p.Contains(a) })
}

// begin waits until a client may fetch a source; end is called when it is over.
func (f *Fetcher) begin(ctx context.Context, source string) (end func(), err error) {
	f.mu.Lock()
	busy := f.busy[source]
	f.busy[source] = true
	f.mu.Unlock()
	if busy {
		return nil, ErrInProcess
	}
	slot := f.slots.Lease(ctx)
	end = func() {
		slot.Release()
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.busy, source)
	}
	if err := slot.Queue(ctx, 1); err != nil {
		end()
		return nil, cmp.Or(ctx.Err(), ErrThrottled)
	}
	return end, nil
}

// Download is the answer of a source, until Close.
type Download struct {
	Header http.Header
	Size   int64

	body  io.ReadCloser
	stall *time.Timer // gives the source up
	end   func()
}

// Open asks a source. The answer says how long it is, or it is none.
func (f *Fetcher) Open(ctx context.Context, source *url.URL) (*Download, error) {
	if err := f.checkURL(source); err != nil {
		return nil, object.Refuse(object.ErrDenied, "Fetching from this host is not allowed")
	}
	done, err := f.begin(ctx, source.String())
	if err != nil {
		return nil, err
	}
	return f.get(ctx, source, http.Header{}, done)
}

// get requests a source whose host is allowed. It calls done when the download is over.
func (f *Fetcher) get(ctx context.Context, source *url.URL, header http.Header, done func()) (*Download, error) {
	ctx, cancel := context.WithCancel(ctx)
	end := func() { cancel(); done() }
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, source.String(), nil)
	if err != nil {
		end()
		return nil, err
	}
	r.Header = header
	r.Header.Set("User-Agent", "Partstore")
	answer, err := f.client.Do(r) //nolint:bodyclose // Download.Close does
	if errors.Is(err, errNotAllowed) {
		end()
		return nil, object.Refuse(object.ErrDenied, "The source resolves or redirects to an address that is not allowed")
	}
	if err != nil {
		end()
		return nil, fmt.Errorf("%w: %s: %w", ErrUpstream, source.Host, sourceError{err})
	}
	b := &Download{Header: answer.Header, Size: answer.ContentLength, body: answer.Body, stall: time.AfterFunc(fetchStall, cancel), end: end}
	switch {
	case answer.StatusCode == http.StatusNotFound, answer.StatusCode == http.StatusGone:
		b.Close()
		return nil, object.Refuse(metadata.ErrObjectNotFound, "The source does not exist")
	case answer.StatusCode != http.StatusOK, b.Size < 0:
		b.Close()
		return nil, fmt.Errorf("%w: status %d, length %d", ErrUpstream, answer.StatusCode, b.Size)
	}
	return b, nil
}

// sourceError is what went wrong with a source, as the log may have it: without
// the queries of URLs, in which clients have signatures, and short, though the
// source chose some of the words.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

func (e sourceError) Error() string {
	err := e.error
	if asked := new(url.Error); errors.As(err, &asked) {
		err = asked.Err // without the URL
	}
	text, _, _ := strings.Cut(err.Error(), "?")
	return text[:min(len(text), 200)]
}

// Read implements io.Reader. Time that passes between two reads is not the
// source's.
func (b *Download) Read(p []byte) (int, error) {
	b.stall.Reset(fetchStall)
	n, err := b.body.Read(p)
	b.stall.Stop()
	if err != nil && err != io.EOF {
		err = fmt.Errorf("%w: %w", ErrUpstream, sourceError{err})
	}
	return n, err
}

// Close ends the download.
func (b *Download) Close() {
	b.stall.Stop()
	b.end()
	_ = b.body.Close() // it is read, or of no more use
}
