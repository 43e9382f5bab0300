package servers

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node/console"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/qingstor"
	"github.com/partstore/partstore/node/s3"
	"github.com/partstore/partstore/node/shares"
	"github.com/partstore/partstore/node/sts"
)

// ClientAPIs are the handlers of the client ports.
type ClientAPIs struct {
	QingStor, S3, Website, Console http.Handler
}

// ServeClients makes the client ports serve the given handlers.
func (s *Servers) ServeClients(apis ClientAPIs) {
	began := time.Now()
	s.servingSince.Store(&began)
	s.qingstor.setHandler(apis.QingStor)
	s.website.setHandler(apis.Website)
	s.s3.setHandler(apis.S3)
	s.console.setHandler(apis.Console)
	s.serving.Store(true)
}

// ServesClients reports whether ServeClients has returned.
func (s *Servers) ServesClients() bool { return s.serving.Load() }

// ServingSince returns when ServeClients was called, or the zero time.
func (s *Servers) ServingSince() time.Time {
	if since := s.servingSince.Load(); since != nil {
		return *since
	}
	return time.Time{}
}

// apiListener lets clients in, and has what is spoken with them.
type apiListener struct {
	net.Listener
	handler     atomic.Pointer[http.Handler]
	unencrypted http.HandlerFunc // answers plain requests to a node with a certificate
}

func (d *apiListener) setHandler(h http.Handler) { d.handler.Store(&h) }

func (d *apiListener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if front.Unencrypted(r) {
		d.unencrypted(w, r)
		return
	}
	(*d.handler.Load()).ServeHTTP(w, r)
}

// listenerKey finds the dialect of a request in its context.
type listenerKey struct{}

// serveAPI lets clients in by a listener. They have the places of all dialects
// together.
func (s *Servers) serveAPI(d *apiListener, ln net.Listener, places *shares.Pool) error {
	d.Listener = front.NewListener(s.cfg.Proxies.Listener(ln), s.cfg.StallTimeout, places, s.cfg.Certificate)
	return serveHTTP(s.client, d)
}

// prepareClientServer creates the server of the client ports.
func (s *Servers) prepareClientServer() {
	s.qingstor.setHandler(http.HandlerFunc(qingstor.ServeStarting))
	s.s3.setHandler(sts.Route(http.HandlerFunc(sts.ServeStarting), http.HandlerFunc(s3.ServeStarting)))
	s.qingstor.unencrypted = qingstor.ServeUnencrypted
	s.s3.unencrypted = sts.Route(http.HandlerFunc(sts.ServeUnencrypted), http.HandlerFunc(s3.ServeUnencrypted))
	s.console.setHandler(http.HandlerFunc(console.ServeStarting))
	s.console.unencrypted = console.ServeUnencrypted
	s.website.setHandler(http.HandlerFunc(s3.ServeStarting))
	s.website.unencrypted = s3.ServeUnencrypted
	s.requests.ctx, s.requests.cancel = context.WithCancel(context.Background()) // until Close
	s.client = &http.Server{
		BaseContext: func(ln net.Listener) context.Context { return context.WithValue(s.requests.ctx, listenerKey{}, ln) },
		ConnContext: front.ConnContext,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			listener := r.Context().Value(listenerKey{}).(*apiListener)
			if listener == &s.s3 && !front.Unencrypted(r) && s.cfg.MinIOPaths.Serve(w, r) {
				return // a health check is no client load
			}
			if listener != &s.console {
				s.ServeAsLoad(listener, w, r)
				return
			}
			// Only the console's S3 requests are client load: an open page must not slow down healing.
			if !s.requests.hold() {
				panic(http.ErrAbortHandler)
			}
			defer s.requests.running.Done()
			listener.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug),
	}

}

// ServeAsLoad serves a request that background work yields to.
func (s *Servers) ServeAsLoad(h http.Handler, w http.ResponseWriter, r *http.Request) {
	if !s.requests.begin(r.Context()) {
		panic(http.ErrAbortHandler) // Close was called while this one was on its way in
	}
	defer s.requests.end(r.Context())
	defer s.cfg.Load.Track(r.Context())()
	h.ServeHTTP(w, r)
}
