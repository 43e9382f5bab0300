// Package console serves the web console: its static files, sign-in, and an API that passes requests
// to the S3 and admin handlers in process. The console has no permissions of its own. It uses bearer
// tokens and neither cookies nor CORS, so other sites cannot send requests as the user.
package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
	"github.com/partstore/partstore/node/object"
)

// Config configures the console. Sessions, IAM, OIDC, S3, Admin and Logger are required.
type Config struct {
	Sessions *sts.Service
	IAM      *iam.Service
	OIDC     *oidc.Verifier
	S3       http.Handler // from s3.NewHandler
	Admin    http.Handler // from server.New

	// Objects and Usage summarize buckets. Both are required.
	Objects *object.Service
	Usage   UsageRegistry

	// History, Targets and Deliveries serve a bucket's history, notifications and replication. All are required.
	History    historyRegistry
	Targets    func(context.Context) ([]metadata.Target, error)
	Deliveries func(ctx context.Context, bucket, kind string) ([]admin.FeedConsumer, error)

	// TableMemory estimates the memory for a call of Targets. It may be nil.
	TableMemory func(metadata.Tables) int64

	// Memory is the budget that request bodies count against. Default 128 MiB.
	Memory *shares.Pool

	// URL is the address of the console as browsers see it, without a trailing slash; "" if it is not set.
	URL string

	// S3URL is the same for the S3 API. If it is "", the console's host name is used with S3Port.
	S3URL  string
	S3Port uint16 // 0 if the S3 API is off
	TLS    bool   // the node has a certificate

	// WebsiteURL returns the address that a bucket's site would have, or "" if the listener is off. It may be nil.
	WebsiteURL func(bucket string) string

	Region         string   // of the S3 API; default us-east-1
	BaseDomains    []string // of the S3 API
	TrustedProxies front.Proxies

	Node, Version string // shown to users who are signed in
	Logger        *slog.Logger
}

type handler struct {
	Config
	basePath string // of URL
	mux      *http.ServeMux
	patterns []string // of the API, so that tests cover every route
	signIns  *limiter

	oidcSignIns *limiter // separate, so that an outage of a provider does not block access keys
}

// NewHandler returns the console.
func NewHandler(cfg Config) http.Handler {
	cfg.Region = cmp.Or(cfg.Region, signature.DefaultRegion)
	if cfg.Memory == nil {
		cfg.Memory = shares.New(128 << 20)
	}
	h := &handler{Config: cfg, mux: http.NewServeMux(), signIns: new(limiter), oidcSignIns: new(limiter)}
	if u, err := url.Parse(cfg.URL); err == nil {
		h.basePath = u.Path
	}
	h.mux.HandleFunc("/", h.serveFile)
	h.handle("/api/", func(http.ResponseWriter, *http.Request) error { return errNoRoute })
	h.public("GET /api/config", h.getConfig)
	h.public("POST /api/session", h.signIn)
	h.public("DELETE /api/session", h.signOut)
	h.public("GET /content", h.getContent)
	h.private("GET /api/session", h.getSession)
	h.private("GET /api/permissions", h.getPermissions)
	h.handle("/api/s3", h.callS3)
	h.private("GET /api/buckets", h.getBuckets)
	h.private("GET /api/history", h.getHistory)
	h.private("GET /api/targets", h.getTargets)
	h.private("GET /api/deliveries", h.getDeliveries)
	h.private("POST /api/ticket", h.issueTicket)
	h.private("POST /api/share", h.share)
	h.private("POST /api/public-url", h.publicURL)
	h.addZIPRoutes()
	h.addAdminRoutes()
	h.addOIDCRoutes()
	return h
}

// Successor is NewHandler for a change of the settings. The result shares the sign-in limits with previous, which may be nil.
func Successor(previous http.Handler, cfg Config) http.Handler {
	next := NewHandler(cfg).(*handler)
	if old, ok := previous.(*handler); ok {
		next.signIns, next.oidcSignIns = old.signIns, old.oidcSignIns
	}
	return next
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	h.route(w, r)
}

// protect sets the headers that keep a response from running, being cached or being embedded by
// another site. Only the console's own files relax them.
func protect(header http.Header) {
	header.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("X-Frame-Options", "DENY")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("Cache-Control", "no-store")
}

// allowFrame lets only the console's page show a response in a frame.
func allowFrame(header http.Header, sandbox string) {
	header.Set("Content-Security-Policy", sandbox+"; default-src 'none'; frame-ancestors 'self'")
	header.Set("X-Frame-Options", "SAMEORIGIN")
}

// handle adds a route. If serve returns an error, it must not have responded.
func (h *handler) handle(pattern string, serve func(http.ResponseWriter, *http.Request) error) {
	h.patterns = append(h.patterns, pattern)
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			h.fail(w, r, err)
		}
	})
}

// public adds a route that needs no session. serve finds the body in memory.
func (h *handler) public(pattern string, serve func(http.ResponseWriter, *http.Request) error) {
	h.handle(pattern, func(w http.ResponseWriter, r *http.Request) error {
		return h.withBody(r, "", func(r *http.Request) error { return serve(w, r) })
	})
}

// private adds a route that needs a session, which is checked again once the body is in memory.
func (h *handler) private(pattern string, serve func(http.ResponseWriter, *http.Request, *sts.ConsoleSession) error) {
	h.handle(pattern, func(w http.ResponseWriter, r *http.Request) error {
		session, err := h.openSession(r)
		if err != nil {
			return err
		}
		return h.withBody(r, session.User.ID, func(r *http.Request) error {
			if r.ContentLength != 0 {
				if session, err = h.openSession(r); err != nil {
					return err
				}
			}
			return serve(w, r, session)
		})
	})
}

// sessionHeader carries the page's token, which leaves Authorization to a proxy that asks for a password.
const sessionHeader = "X-Partstore-Session"

// sessionToken returns the token of a request, or "".
func sessionToken(r *http.Request) string {
	if token := r.Header.Get(sessionHeader); token != "" {
		return token
	}
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		return token
	}
	return ""
}

func (h *handler) openSession(r *http.Request) (*sts.ConsoleSession, error) {
	return h.Sessions.OpenConsoleSession(r.Context(), sessionToken(r))
}

// withBody reads the body of a request within the memory budget, and calls serve with a request that has it.
func (h *handler) withBody(r *http.Request, user string, serve func(*http.Request) error) error {
	if r.ContentLength == 0 {
		return serve(r)
	}
	limit := bodyLimit(r)
	body := front.NewBody(r, math.MaxInt64)
	body.Share(r.Context(), shares.Client{User: user, Address: h.client(r)}, h.Memory, h.Logger)
	defer body.Release()
	text, err := body.All(limit)
	if errors.Is(err, shares.ErrBusy) {
		return err
	} else if err != nil {
		return invalid("The body is incomplete, too slow or larger than %d KiB.", limit>>10)
	}
	read := *r
	read.Body = io.NopCloser(bytes.NewReader(text))
	return serve(&read)
}

// bodyLimit returns the size of the largest body that a route accepts.
func bodyLimit(r *http.Request) int64 {
	switch {
	case strings.HasPrefix(r.URL.Path, adminPrefix):
		return maxAdminBody
	case r.URL.Path == "/api/zip":
		return maxZIPRequest
	case r.URL.Path == "/zip":
		return maxZIPForm
	}
	return maxJSON
}

// client is the address that a request comes from.
func (h *handler) client(r *http.Request) netip.Addr {
	return h.TrustedProxies.Source(r.RemoteAddr, r.Header["X-Forwarded-For"])
}

// ServeStarting responds for a node that has not found its cluster yet.
func ServeStarting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	w.Header().Set("Refresh", "3")
	turnAway(w, r, refuse(http.StatusServiceUnavailable, "Starting", "The node is starting. %s", statusPageHint))
}

// ServeUnencrypted responds to a plain HTTP request on a TLS port.
func ServeUnencrypted(w http.ResponseWriter, r *http.Request) {
	turnAway(w, r, invalid("%s", front.TLSRequired))
}

// turnAway responds with JSON to the page's script, and with plain text to a person.
func turnAway(w http.ResponseWriter, r *http.Request, why *refusal) {
	protect(w.Header())
	w.Header().Set("Connection", "close")
	if strings.Contains(r.URL.Path, "/api/") {
		why.write(w)
	} else {
		http.Error(w, why.Message, why.status)
	}
}
