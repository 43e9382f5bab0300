package s3

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// Config says what a handler serves. Registry, Objects and Keys are required.
type Config struct {
	Registry Registry
	Objects  *object.Service
	Keys     object.Keyring

	// Sessions checks temporary credentials. Default: all are refused.
	Sessions Sessions

	// Notifications stores notification rules and serves the listen API. Default: both return 501.
	Notifications *notify.Service

	// BaseDomains are the names under which clients reach the service, without port. A subdomain of one names a bucket.
	// Default: none.
	BaseDomains []string

	// CORSOrigins may list buckets, and use those that have no CORS rules, from a browser. See
	// CheckCORSOrigins. Default: none.
	CORSOrigins []string

	// Region is reported for every bucket. A signature may name any. Default: us-east-1.
	Region string

	// Replication stores replication settings. Default: no target exists.
	Replication *replicate.Settings

	// ReplicationProgress supplies x-amz-replication-status. Optional.
	ReplicationProgress *replicate.Progress

	// Fetcher downloads missing objects from the mirror source of their bucket. Default: no source is allowed.
	Fetcher *fetch.Fetcher

	// RefuseSignatureV2 turns off Signature Version 2 in headers, presigned URLs and forms.
	RefuseSignatureV2 bool

	// ACLHeaders is how ACL headers are treated where ACLs are disabled. Default: RefuseACLHeaders.
	ACLHeaders ACLHeaders

	// MaxPutSize is the largest object, in bytes, that one PUT, form or copy may write. Default: DefaultMaxPutSize.
	MaxPutSize int64

	// TrustedProxies may report a request's source address and whether it used TLS. Default: none.
	TrustedProxies front.Proxies

	// Memory is the budget, in bytes, that all requests share for data other than payloads. Objects reserves the memory for
	// payloads from the same budget. Default: 128 MiB.
	Memory *shares.Pool

	// Now is the clock that signatures and stored times are read from.
	// Default time.Now.
	Now func() time.Time

	// ClockUsable returns an error if that clock is known to be wrong, so that clients are not blamed for the skew.
	// Writes are then refused.
	// Optional.
	ClockUsable func() error

	// Observer is notified when each request ends. Optional.
	Observer func(*api.Access)

	// Logger receives the error details that are hidden from clients. Default: discard.
	Logger *slog.Logger
}

// handler serves every operation of the S3 API.
type handler struct {
	Config
	bases    front.Domains // BaseDomains
	verifier signature.Verifier
}

// NewHandler returns the S3 API as an http.Handler. Do not put it behind an http.ServeMux, which cleans paths and
// redirects.
func NewHandler(cfg Config) http.Handler { return newHandler(cfg) }

func newHandler(cfg Config) *handler {
	if cfg.Memory == nil {
		cfg.Memory = shares.New(128 << 20)
	}
	if cfg.Region == "" {
		cfg.Region = signature.DefaultRegion
	}
	if cfg.MaxPutSize == 0 {
		cfg.MaxPutSize = DefaultMaxPutSize
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Observer == nil {
		cfg.Observer = func(*api.Access) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &handler{
		Config: cfg, bases: front.NewDomains(cfg.BaseDomains),
		verifier: signature.Verifier{Now: cfg.Now, RefuseVersion2: cfg.RefuseSignatureV2, AllowSessionToken: true},
	}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		// net/http sends 100 Continue only for a non-empty body. botocore always waits for it, and otherwise misreads the next
		// response on the connection.
		w.WriteHeader(http.StatusContinue)
	}
	c := h.newCall(w, r)
	introduce(w.Header(), c.id)
	c.exchange().Serve(c)
}

// introduce sets the headers that every response has.
func introduce(header http.Header, id string) {
	header.Set("Server", "Partstore")
	header.Set("X-Amz-Request-Id", id)
	header.Set("X-Amz-Id-2", id)
}

func newRequestID() string { return fmt.Sprintf("%016X", rand.Uint64()) }

func (h *handler) newCall(w http.ResponseWriter, r *http.Request) *call {
	r = api.PinBuckets(r, h.Now())
	return &call{
		handler:    h,
		w:          front.NewAnswer(w, r),
		r:          r,
		sent:       r,
		console:    consoleCallerOf(r),
		id:         newRequestID(),
		body:       &body{Body: front.NewBody(r, math.MaxInt64)},
		authorizer: h.Objects.NewJudge(r.Context()),
	}
}

// exchange returns the request in the form that the code shared by both APIs uses.
func (c *call) exchange() *api.Exchange {
	return &api.Exchange{ID: c.id, Request: c.r, Answer: c.w, Body: c.body.Body, Observer: c.Observer, Logger: c.Logger}
}

// ServeStarting answers the clients of a node that has not found its cluster yet.
func ServeStarting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	turnAway(w, r, http.StatusServiceUnavailable, unavailable, "The node is starting.")
}

// ServeUnencrypted responds to a plain HTTP request on a port that requires TLS.
func ServeUnencrypted(w http.ResponseWriter, r *http.Request) {
	turnAway(w, r, http.StatusBadRequest, signature.InvalidRequest, front.TLSRequired)
}

// turnAway answers a request that no handler has seen, and ends its connection.
func turnAway(w http.ResponseWriter, r *http.Request, status int, code signature.Code, message string) {
	id := newRequestID()
	introduce(w.Header(), id)
	w.Header().Set("Connection", "close")
	path, _ := front.SplitTarget(r.RequestURI)
	front.NewBody(r, 0).Leave(w, func() {
		_ = writeXML(w, status, errorAnswer{Code: code, Message: message, Resource: path, RequestID: id, HostID: id})
	})
}
