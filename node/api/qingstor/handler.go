package qingstor

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// DefaultZone is the zone ID shown to clients unless Config names another.
const DefaultZone = "pek3a"

// Config says what a handler serves. Registry, Objects and Keys are required.
type Config struct {
	Registry Registry
	Objects  *object.Service
	Keys     object.Keyring

	// Notifications stores notification rules. Default: they are refused with 501.
	Notifications *notify.Service

	// BaseDomains are the names under which clients reach the service, without
	// port. A label before one names a bucket or a zone; a host below none of
	// them is path style. Default: none.
	BaseDomains []string

	// CustomDomains are those below which users may bind names to their buckets.
	// Default: none.
	CustomDomains []string

	// OwnNames are hosts, with port or without, by which clients may reach the service besides BaseDomains. They cannot be
	// bound to a bucket. Optional.
	OwnNames func() []string

	// Replication stores replication settings. Default: no target exists.
	Replication *replicate.Settings

	// Zone is the zone ID shown to clients. Default DefaultZone.
	Zone string

	// Region is the value of aws:RequestedRegion in policies. Default us-east-1.
	Region string

	// FetchHosts are the servers that objects may be fetched from: host, or
	// host:port for other than the usual port. Default: none.
	FetchHosts []string

	// Fetcher serves fetches and mirrors. Default: a new one for FetchHosts.
	Fetcher *fetch.Fetcher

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

// handler serves every operation of the QingStor API.
type handler struct {
	Config
	bases    front.Domains // BaseDomains
	pictures *pictureLimiter
}

// NewHandler returns the QingStor API as an http.Handler. Do not put it behind an http.ServeMux, which cleans paths and
// redirects.
func NewHandler(cfg Config) http.Handler {
	cfg.Zone = cmp.Or(cfg.Zone, DefaultZone)
	if cfg.Memory == nil {
		cfg.Memory = shares.New(128 << 20)
	}
	if cfg.Fetcher == nil {
		cfg.Fetcher = fetch.New(fetch.Config{Hosts: cfg.FetchHosts})
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Observer == nil {
		cfg.Observer = func(*api.Access) {}
	}
	if cfg.OwnNames == nil {
		cfg.OwnNames = func() []string { return nil }
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &handler{Config: cfg, bases: front.NewDomains(cfg.BaseDomains), pictures: newPictureLimiter(cfg.Memory.Timeout())}
}

// Successor is NewHandler for a change of the settings. The result shares the limits on images with previous, which may be nil.
func Successor(previous http.Handler, cfg Config) http.Handler {
	next := NewHandler(cfg).(*handler)
	if old, ok := previous.(*handler); ok {
		next.pictures = old.pictures
		next.pictures.work.SetTimeout(next.Memory.Timeout())
		next.pictures.sent.SetTimeout(next.Memory.Timeout())
	}
	return next
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := h.newCall(w, r)
	header := w.Header()
	header.Set("Server", "QingStor")
	header.Set("X-Qs-Request-Id", c.id)
	c.exchange().Serve(c)
}

func (h *handler) newCall(w http.ResponseWriter, r *http.Request) *call {
	r = api.PinBuckets(r, h.Now())
	return &call{
		handler:    h,
		w:          front.NewAnswer(w, r),
		r:          r,
		id:         fmt.Sprintf("%016x", rand.Uint64()),
		body:       front.NewBody(r, metadata.MaxPartSize),
		authorizer: h.Objects.NewJudge(r.Context()),
	}
}

// exchange returns the request in the form that the code shared by both APIs uses.
func (c *call) exchange() *api.Exchange {
	return &api.Exchange{ID: c.id, Request: c.r, Answer: c.w, Body: c.body, Observer: c.Observer, Logger: c.Logger}
}
