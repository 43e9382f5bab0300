package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tlsbatch"
	"github.com/partstore/partstore/node/peer/links"
)

// ClientConfig configures a Client. Fields that are not marked as required have working defaults.
type ClientConfig struct {
	// Self is the ID of this node. Required.
	Self layout.NodeID

	// Cluster returns the ID of this node's cluster, or zero if it has not joined one yet. It is called for every
	// request. Required.
	Cluster func() layout.ClusterID

	// Secret is the cluster secret. Required.
	Secret string

	// TLS enables mutual TLS, with certificates that are derived from Secret. It must be the same on every node.
	TLS bool

	// Resolve returns the last known address of a node. Required.
	Resolve func(layout.NodeID) (hostport string, ok bool)

	// Dial opens connections. Default: a net.Dialer with TCP keep-alive, which detects dead hosts.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	// Numeric, if not nil, returns the ip:port for a host:port whose IP address is already known, and "" for any
	// other. The client dials that IP address before it tries the host name, so that nodes stay reachable while
	// DNS is down.
	Numeric func(hostport string) string

	// Timeout limits each service call, and each request to stat, delete or list chunks. A chunk transfer may take
	// longer, but fails if it makes no progress for this long. Default: 5s.
	// A registry proposal may last until the deadline of its context.
	Timeout time.Duration

	// Observe, if set, receives the duration of each request, whether or not it succeeded. The first argument is
	// "read" for opening a chunk, "commit" for committing a chunk, or "call" for a service call or a request to
	// stat, delete or list chunks. Observe must not block.
	Observe func(do string, took time.Duration)

	// Logger receives all logs of the client. Default: discard.
	Logger *slog.Logger
}

func (c ClientConfig) withDefaults() ClientConfig {
	if c.Timeout == 0 {
		c.Timeout = 5 * time.Second
	}
	if c.Dial == nil {
		dialer := &net.Dialer{
			Timeout: c.Timeout,
			// A host that loses power does not close its connections. Keep-alive probes detect that, usually
			// before a request picks one of the idle connections.
			KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3},
		}
		c.Dial = dialer.DialContext
	}
	dial := c.Dial
	c.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err == nil {
			links.Tune(conn)
		}
		return conn, err
	}
	if c.Numeric != nil {
		c.Dial = numericFirst(c.Dial, c.Numeric)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c ClientConfig) validate() error {
	var errs []error
	if c.Self.IsZero() {
		errs = append(errs, errors.New("field Self is required"))
	}
	if c.Cluster == nil || c.Resolve == nil {
		errs = append(errs, errors.New("fields Cluster and Resolve are required"))
	}
	if c.Secret == "" {
		errs = append(errs, errors.New("field Secret is required"))
	}
	return errors.Join(errs...)
}

// Client sends requests to other nodes. All methods may be called concurrently.
type Client struct {
	cfg       ClientConfig
	log       *slog.Logger
	token     string
	certs     *issuer // nil without TLS
	transport *http.Transport
	pool      connPool
	calls     *callConns
	links     *links.Monitor
	dialed    *dialedConns

	readBuffers tlsbatch.ReadBuffers // for chunk connections
}

// NewClient returns a Client; Close releases its idle connections.
func NewClient(cfg ClientConfig) (*Client, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("peer client config: %w", err)
	}
	token, err := deriveToken(cfg.Secret)
	if err != nil {
		return nil, fmt.Errorf("peer client: %w", err)
	}
	dialed := &dialedConns{}
	cfg.Dial = dialed.track(cfg.Dial)
	c := &Client{
		cfg: cfg, log: cfg.Logger.With("component", "peer"), token: token, calls: newCallConns(), dialed: dialed,
		transport: &http.Transport{
			DialContext:         cfg.Dial,
			DisableCompression:  true,
			MaxIdleConnsPerHost: 64,
			IdleConnTimeout:     idleTimeout / 2, // the client closes an idle connection before the server would
		},
	}
	c.links = links.NewMonitor(cfg.Timeout, c.ping)
	if cfg.TLS {
		if c.certs, err = newIssuer(cfg.Self, tlsName, cfg.Secret); err != nil {
			return nil, fmt.Errorf("peer client: %w", err)
		}
		c.transport.DialTLSContext = c.dialPooled
	}
	return c, nil
}

// Close releases idle connections. It does not interrupt requests in progress.
func (c *Client) Close() error {
	c.links.Close()
	c.transport.CloseIdleConnections()
	c.pool.close()
	c.calls.close()
	return nil
}

// Links returns the monitor that tracks the latency and progress of the client's peers.
func (c *Client) Links() *links.Monitor { return c.links }

// ping reports whether a node responds. No release has a service named "ping", so a live node immediately returns
// ErrUnknownService, without touching a drive.
func (c *Client) ping(ctx context.Context, node layout.NodeID) bool {
	_, err := c.Call(ctx, node, "ping", nil)
	return err == nil || errors.Is(err, ErrUnknownService)
}

// observe reports the duration of a request that started at the given time to ClientConfig.Observe.
func (c *Client) observe(do string, began time.Time) {
	if c.cfg.Observe != nil {
		c.cfg.Observe(do, time.Since(began))
	}
}

// target is the destination of a request.
type target struct {
	node layout.NodeID // zero if only the address is known
	addr string
}

func (c *Client) resolve(node layout.NodeID) (target, error) {
	addr, ok := c.cfg.Resolve(node)
	if !ok {
		return target{}, fmt.Errorf("%w: the address of node %s is unknown", ErrUnreachable, node)
	}
	return target{node: node, addr: addr}, nil
}

// Call sends a request to a named service on a node, and returns the response. An error from the service's Handler
// is returned as a *RemoteError. After ErrUnreachable, the request may or may not have been executed. A request is
// resent if its connection turns out to be dead, so it may be executed twice. Services must therefore be
// idempotent.
func (c *Client) Call(ctx context.Context, node layout.NodeID, service string, request []byte) ([]byte, error) {
	to, err := c.resolve(node)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", service, err)
	}
	return c.call(ctx, to, service, request)
}

// CallAddr is like Call, but calls whichever node listens at hostport.
func (c *Client) CallAddr(ctx context.Context, hostport, service string, request []byte) ([]byte, error) {
	return c.call(ctx, target{addr: hostport}, service, request)
}

func (c *Client) call(ctx context.Context, to target, service string, request []byte) ([]byte, error) {
	if len(request) > MaxCallSize {
		return nil, fmt.Errorf("call %s: request of %d bytes: %w", service, len(request), ErrTooLarge)
	}
	response, err := c.doRequest(ctx, to, http.MethodPost, callPath+url.PathEscape(service), request)
	if err != nil {
		return nil, fmt.Errorf("call %s at %s: %w", service, to.addr, err)
	}
	return response, nil
}

// ServiceCarry is the service that transfers parts for replication and migration. It delays its responses on purpose,
// so its calls are not reported to ClientConfig.Observe.
const ServiceCarry = "carry"

// doRequest makes one small HTTP request, limited by Timeout, and returns the response body.
func (c *Client) doRequest(ctx context.Context, to target, method, path string, body []byte) ([]byte, error) {
	if path != callPath+ServiceCarry {
		defer c.observe("call", time.Now())
	}
	timeout := c.cfg.Timeout
	if deadline, ok := ctx.Deadline(); ok && path == callPath+url.PathEscape(ServicePropose) {
		timeout = max(timeout, time.Until(deadline)) // only the registry knows how long a commit may take
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := c.request(bounded, to, method, path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	// This header makes net/http resend the request if a reused connection turns out to be dead before any
	// response arrives. With a nil value, the header itself is not sent.
	req.Header["Idempotency-Key"] = nil
	resp, err := c.roundTrip(ctx, to, req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(io.LimitReader(resp.Body, MaxCallSize+1))
	if err != nil {
		return nil, c.transportError(ctx, err)
	}
	if len(response) > MaxCallSize {
		return nil, fmt.Errorf("answer: %w", ErrTooLarge)
	}
	return response, nil
}

func (c *Client) request(ctx context.Context, to target, method, path string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+to.addr+path, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	own := c.cfg.Cluster()
	if c.certs != nil {
		req.URL.Scheme, req.URL.Host = "https", poolName(to, own)
	}
	cred := credentials{cluster: own, from: c.cfg.Self, to: to.node, token: c.token}
	req.Header["Authorization"] = []string{cred.header()}
	req.Header["User-Agent"] = nil
	return req, nil
}

// roundTrip sends a request and returns the response if it is a success. The caller must close the response body.
// ctx must be the caller's original context, not the request's context, which also has the deadline from
// ClientConfig.Timeout. transportError needs ctx to tell whether the caller gave up or the Timeout expired.
func (c *Client) roundTrip(ctx context.Context, to target, req *http.Request) (*http.Response, error) {
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, c.transportError(ctx, err)
	}
	if err := checkResponse(to, resp); err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}

// transportError converts the error of an interrupted request. If the caller's context has ended, it returns
// ctx.Err(). If err wraps a *peerError, which is a failure with a known cause such as a wrong cluster secret, it
// returns that *peerError. In all other cases it returns ErrUnreachable with the text of err. The result does not
// wrap err, so that the client's own timeout cannot be mistaken for the caller's deadline.
func (c *Client) transportError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if fromPeer := (*peerError)(nil); errors.As(err, &fromPeer) {
		return fromPeer
	}
	c.log.DebugContext(ctx, "peer request was interrupted", "err", err)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return &peerError{text: ErrUnreachable.Error() + ": " + err.Error(), err: ErrNotListening}
	}
	return fmt.Errorf("%w: %s", ErrUnreachable, err.Error())
}

// checkResponse returns the error that a response reports, or nil for a success. It also rejects a response that
// does not follow the peer protocol or that comes from a node other than the intended one.
func checkResponse(to target, resp *http.Response) error {
	node := resp.Header.Get(headerNode)
	if node == "" {
		hint := ""
		if resp.StatusCode == http.StatusBadRequest && resp.TLS == nil {
			hint = "; is peer_tls the same on both nodes?"
		}
		return fmt.Errorf("%w: the response is not from a Partstore node (status %d)%s", ErrUnreachable, resp.StatusCode, hint)
	}
	code, remote := resp.Header.Get(headerError), resp.Header.Get(headerRemoteError)
	if !to.node.IsZero() && node != to.node.String() && code != "wrong_node" {
		return fmt.Errorf("%w: node %s answered", ErrWrongNode, node)
	}
	if code == "" && remote == "" {
		if resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusSwitchingProtocols {
			return nil
		}
		return fmt.Errorf("%w: status %d", ErrUnreachable, resp.StatusCode)
	}
	// Read the body to its end, so that the connection can be reused.
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorText+1))
	if err != nil {
		text = nil
	}
	if remote != "" {
		return &RemoteError{Code: remote, Text: string(text)}
	}
	return errorOf(code, string(text))
}
