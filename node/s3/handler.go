package s3

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/node/dialect"
	"github.com/partstore/partstore/node/fetch"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/replica"
	"github.com/partstore/partstore/node/replicate"
	"github.com/partstore/partstore/node/s3/signature"
	"github.com/partstore/partstore/node/shares"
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

	// BaseDomains are the names under which clients reach the service, without port.
	// What stands before one names a bucket. Default: none.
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

	// TrustedProxies are believed about where a request comes from, and whether by TLS.
	// Default: none.
	TrustedProxies front.Proxies

	// Memory is what all requests have, in bytes, for what clients send beside the
	// payload; for the payload Objects takes it from there. Default 128 MiB.
	Memory *shares.Pool

	// Now is the clock that signatures and stored times are read from.
	// Default time.Now.
	Now func() time.Time

	// ClockUsable returns nil unless that clock is known to be wrong: then it is not
	// the client's that is. Optional.
	ClockUsable func() error

	// Observer hears of every request when it is over. Optional.
	Observer func(*dialect.Access)

	// Logger receives what clients are not told. Default: discard.
	Logger *slog.Logger
}

// handler serves every operation of the dialect.
type handler struct {
	Config
	bases    front.Domains    // BaseDomains
	replicas replica.Registry // Registry, if it is one
	verifier signature.Verifier
}

// NewHandler returns the dialect as an http.Handler. It must not stand behind
// an http.ServeMux, which cleans paths and redirects.
func NewHandler(cfg Config) http.Handler { return newHandler(cfg) }

func newHandler(cfg Config) *handler {
	if cfg.Memory == nil {
		cfg.Memory = shares.New(128 << 20)
	}
	if cfg.Region == "" {
		cfg.Region = dialect.Region
	}
	if cfg.MaxPutSize == 0 {
		cfg.MaxPutSize = DefaultMaxPutSize
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Observer == nil {
		cfg.Observer = func(*dialect.Access) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	replicas, _ := cfg.Registry.(replica.Registry)
	return &handler{
		Config: cfg, bases: front.NewDomains(cfg.BaseDomains), replicas: replicas,
		verifier: signature.Verifier{Now: cfg.Now, RefuseVersion2: cfg.RefuseSignatureV2, AllowSessionToken: true},
	}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		// net/http asks only for a body that has bytes. botocore waits for this answer
		// whatever it sends, and without it misreads the next one on the connection.
		w.WriteHeader(http.StatusContinue)
	}
	c := h.newCall(w, r)
	introduce(w.Header(), c.id)
	c.exchange().Serve(c)
}

// introduce sets what every answer has.
func introduce(header http.Header, id string) {
	header.Set("Server", "Partstore")
	header.Set("X-Amz-Request-Id", id)
	header.Set("X-Amz-Id-2", id)
}

func newRequestID() string { return fmt.Sprintf("%016X", rand.Uint64()) }

func (h *handler) newCall(w http.ResponseWriter, r *http.Request) *call {
	r = dialect.PinBuckets(r, h.Now())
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

// exchange is the request for what all dialects do alike.
func (c *call) exchange() *dialect.Exchange {
	return &dialect.Exchange{ID: c.id, Request: c.r, Answer: c.w, Body: c.body.Body, Observer: c.Observer, Logger: c.Logger}
}

// ServeStarting answers the clients of a node that has not found its cluster yet.
func ServeStarting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	turnAway(w, r, http.StatusServiceUnavailable, unavailable, "The node is starting.")
}

// ServeUnencrypted answers a plain request that should have come by TLS.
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
