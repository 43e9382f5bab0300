// Package servers owns a node's TCP listeners, HTTP servers and TLS certificate, and tracks the requests in
// flight. It does not implement the APIs. The node supplies their handlers, and until then the client ports
// refuse connections or respond that the node is starting.
package servers

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/storage/clientload"
)

// These are the limits of an HTTP connection. There is no limit on the total time for a request or response body,
// because a slow client uses few resources other than its connection. Instead, the listener of a client port
// (front.NewListener) disconnects a client that makes no progress at all. It also disconnects a client that is
// merely slow, if other requests are waiting for memory that the client's request holds.
const (
	readHeaderTimeout = 10 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
)

// Config configures Servers. The listen addresses and Advertise are copied from node.Config, which documents them.
type Config struct {
	ClientListen, PeerListen, AdminListen, S3Listen, WebsiteListen string
	Advertise                                                      string

	// DelayClients makes the client ports refuse connections from the moment they are bound, until AdmitClients or EndDelay.
	DelayClients bool

	Certificate       *front.Certificate // nil if clients use plain HTTP
	ReloadCertificate bool               // whether to reload Certificate when its files change

	// CatchUp returns nil once the node has read the cluster's current settings. It is called only after ServeClients.
	CatchUp func(context.Context) error

	Proxies      front.Proxies
	StallTimeout func() time.Duration
	MinIOPaths   func() *s3.MinIOPaths // MinIO-compatible health checks on the S3 port, served even while the node is starting
	Load         *clientload.Meter
	Now          func() time.Time
	Logger       *slog.Logger
}

// Servers holds the listeners and HTTP servers of one node. It is safe for concurrent use.
type Servers struct {
	cfg       Config
	listeners listeners
	requests  requests

	client                         *http.Server // serves the four listeners below
	qingstor, s3, console, website apiListener
	servingSince                   atomic.Pointer[time.Time] // nil until ServeClients
	serving                        atomic.Bool               // true once ServeClients has installed all four handlers

	delay     delay
	delaying  atomic.Bool // DelayClients may still be called
	diverting atomic.Bool // see DivertClients

	admin    *http.Server
	adminAPI atomic.Pointer[http.Handler]
}

// Listen binds all ports except the console's (see ListenConsole). No request is served until Start is called. To
// shut down, the caller must call Close and then CloseListeners.
func Listen(cfg Config) (*Servers, error) {
	s := &Servers{cfg: cfg}
	if err := s.listeners.bind(cfg); err != nil {
		return nil, err
	}
	s.delayPort(&s.listeners.client, cfg.ClientListen)
	err := bindOptional(&s.listeners.website, "websites", "website_listen", cfg.WebsiteListen, "", cfg.Logger)
	s.delayPort(&s.listeners.website, cfg.WebsiteListen)
	if err == nil {
		err = bindOptional(&s.listeners.s3, "S3 API", "s3_listen", cfg.S3Listen, DefaultS3Listen, cfg.Logger)
		s.delayPort(&s.listeners.s3, cfg.S3Listen)
	}
	if err != nil {
		return nil, errors.Join(err, s.listeners.Close())
	}
	s.prepareClientServer()
	s.admin = &http.Server{
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*s.adminAPI.Load()).ServeHTTP(w, r) }),
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}
	return s, nil
}

// ListenConsole binds the port of the web console. If listen is "auto", it tries defaultAddr. Call it after all
// other ports of the node are bound, so that the console's default does not take a port that is configured for
// another listener.
func (s *Servers) ListenConsole(listen, defaultAddr string) error {
	err := bindOptional(&s.listeners.console, "console", "console_listen", listen, defaultAddr, s.cfg.Logger)
	if listen == "auto" {
		listen = defaultAddr
	}
	s.delayPort(&s.listeners.console, listen)
	return err
}

// SetAdminAPI sets or replaces the handler of the admin API. The first call must precede Start.
func (s *Servers) SetAdminAPI(h http.Handler) { s.adminAPI.Store(&h) }

// Start begins to serve the admin and client ports, and to watch the certificate. It passes each of these loops to
// spawn, which must run the loop in a new goroutine.
func (s *Servers) Start(spawn func(name string, run func(context.Context) error)) {
	spawn("admin listener", s.serveAdmin)
	conns := front.NewPlaces()
	serve := func(name string, api *apiListener, ln net.Listener) {
		if ln != nil {
			spawn(name, func(context.Context) error { return s.serveAPI(api, ln, conns) })
		}
	}
	serve("client listener", &s.qingstor, s.listeners.client)
	serve("S3 listener", &s.s3, s.listeners.s3)
	serve("website listener", &s.website, s.listeners.website)
	serve("console listener", &s.console, s.listeners.console)
	if s.cfg.Certificate != nil {
		spawn("certificate", s.watchCertificate)
	}
}

// Drain stops accepting client connections, and waits until the requests in flight have finished or ctx is done.
func (s *Servers) Drain(ctx context.Context) error { return s.client.Shutdown(ctx) }

// Close closes all HTTP connections, and waits until all client requests have returned. It also waits for other
// work that has registered itself with Servers.Hold.
func (s *Servers) Close() error {
	err := errors.Join(ignoreClosed(s.admin.Close()), ignoreClosed(s.client.Close()))
	s.requests.close()
	return err
}

// CloseListeners releases the ports.
func (s *Servers) CloseListeners() error { return s.listeners.Close() }

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// serveHTTP serves until the server is shut down or closed.
func serveHTTP(s *http.Server, ln net.Listener) error {
	if err := s.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
