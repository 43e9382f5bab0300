package servers

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/console"
	"github.com/partstore/partstore/node/api/qingstor"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/sts"
)

// ClientAPIs holds the handlers of the four ports that clients connect to.
type ClientAPIs struct {
	QingStor, S3, Website, Console http.Handler
}

// ServeClients installs the handlers of the client ports. Until it is called, those ports respond that the node is
// starting. A later call replaces the handlers for new requests.
func (s *Servers) ServeClients(apis ClientAPIs) {
	began := time.Now()
	s.servingSince.CompareAndSwap(nil, &began)
	s.qingstor.setHandler(apis.QingStor)
	s.website.setHandler(apis.Website)
	s.s3.setHandler(apis.S3)
	s.console.setHandler(apis.Console)
	s.serving.Store(true)
}

// ServesClients reports whether ServeClients has returned.
func (s *Servers) ServesClients() bool { return s.serving.Load() }

// ServingSince returns the time at which ServeClients was first called, or the zero time if it has not been called.
func (s *Servers) ServingSince() time.Time {
	if since := s.servingSince.Load(); since != nil {
		return *since
	}
	return time.Time{}
}

// apiListener is one client port: its listener, and the handler for its requests. All client ports share one
// http.Server.
type apiListener struct {
	net.Listener
	handler     atomic.Pointer[http.Handler]
	unencrypted http.HandlerFunc // responds to plain HTTP requests if the node requires TLS
}

func (l *apiListener) setHandler(h http.Handler) { l.handler.Store(&h) }

func (l *apiListener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if front.Unencrypted(r) {
		l.unencrypted(w, r)
		return
	}
	(*l.handler.Load()).ServeHTTP(w, r)
}

// listenerKey is the context key for the *apiListener that accepted a request's connection.
type listenerKey struct{}

// serveAPI serves the client port api on ln until the server is closed. All client ports share conns, which limits
// their total number of connections.
func (s *Servers) serveAPI(api *apiListener, ln net.Listener, conns *shares.Pool) error {
	api.Listener = front.NewAdjustableListener(s.cfg.Proxies.Listener(ln), s.cfg.StallTimeout, conns, s.cfg.Certificate)
	return serveHTTP(s.client, api)
}

// prepareClientServer creates the http.Server of the client ports, and installs the handlers that respond while
// the node is starting.
func (s *Servers) prepareClientServer() {
	s.qingstor.setHandler(http.HandlerFunc(qingstor.ServeStarting))
	s.s3.setHandler(sts.Route(http.HandlerFunc(sts.ServeStarting), http.HandlerFunc(s3.ServeStarting)))
	s.qingstor.unencrypted = qingstor.ServeUnencrypted
	s.s3.unencrypted = sts.Route(http.HandlerFunc(sts.ServeUnencrypted), http.HandlerFunc(s3.ServeUnencrypted))
	s.console.setHandler(http.HandlerFunc(console.ServeStarting))
	s.console.unencrypted = console.ServeUnencrypted
	s.website.setHandler(http.HandlerFunc(s3.ServeStarting))
	s.website.unencrypted = s3.ServeUnencrypted
	s.requests.ctx, s.requests.cancel = context.WithCancel(context.Background()) // canceled by Close
	s.client = &http.Server{
		BaseContext: func(ln net.Listener) context.Context { return context.WithValue(s.requests.ctx, listenerKey{}, ln) },
		ConnContext: front.ConnContext,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if s.diverting.Load() || s.delaying.Load() {
				w.Header().Set("Connection", "close")
			}
			listener := r.Context().Value(listenerKey{}).(*apiListener)
			if listener == &s.s3 && !front.Unencrypted(r) && s.cfg.MinIOPaths().Serve(w, r) {
				// This was a request to one of MinIO's health check paths. It does not count as client load (see
				// ServeAsLoad).
				return
			}
			if listener != &s.console {
				s.ServeAsLoad(listener, w, r)
				return
			}
			// Requests of the web console do not count as client load, so that an open browser tab does not slow
			// down healing. The S3 requests that the console makes on a user's behalf do count. Register this
			// request with requests.hold instead of ServeAsLoad, so that Close still waits for it.
			if !s.requests.hold() {
				panic(http.ErrAbortHandler)
			}
			defer s.requests.running.Done()
			listener.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout:   readHeaderTimeout,
		IdleTimeout:         idleTimeout,
		MaxHeaderBytes:      maxHeaderBytes,
		MaxHeaderValueCount: maxHeaderBytes, // package front limits the lines, to more than net/http's default
		ErrorLog:            slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug),
	}

}

// ServeAsLoad serves a request with h and counts it as client load. Background work, such as healing, slows down
// while there is client load.
func (s *Servers) ServeAsLoad(h http.Handler, w http.ResponseWriter, r *http.Request) {
	if !s.requests.begin(r.Context()) {
		panic(http.ErrAbortHandler) // Close has already been called
	}
	defer s.requests.end(r.Context())
	defer s.cfg.Load.Track(r.Context())()
	if !s.ServingSince().IsZero() {
		if err := s.cfg.CatchUp(r.Context()); err != nil {
			// The request has had its wait for the registry. If that returned now, the request would use it with old settings.
			r = r.WithContext(metadata.WithFailure(r.Context(), err))
		}
	}
	h.ServeHTTP(w, r)
}
