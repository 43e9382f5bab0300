package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"strconv"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/statuspage"
)

// Config says what a handler serves, and to whom.
type Config struct {
	// Endpoints serves the routes. Of several bindings of one route, the last applies.
	Endpoints []admin.Binding
	Metrics   http.Handler
	Access    Access

	// Memory is the budget for the routes that declare what they need, and TableMemory estimates a part of that. Without
	// Memory, nothing is reserved.
	Memory      *shares.Pool
	TableMemory func(metadata.Tables) int64

	// Starting returns why the node cannot answer yet, and nil once it can. Until then,
	// only the routes that are declared as early are served. Default: it can.
	Starting func() error

	// Ready serves /readyz. It returns nil if the node can serve clients, and otherwise why it cannot.
	Ready func(context.Context) error

	// Rebuilt serves /readyz?check=rebuild. It is like Ready, but also fails while the node waits for
	// the rebuild of a lost volume. Default: Ready.
	Rebuilt func(context.Context) error

	// UpgradeWaits returns what keeps the cluster version from rising, or "". It may be nil.
	UpgradeWaits func(context.Context) string

	// Record records an operator's change as an event. Default: it is only logged.
	Record func(ctx context.Context, kind, reason string)

	// Logger receives all logs. Default: discard.
	Logger *slog.Logger
}

// New returns the API of a node.
func New(cfg Config) http.Handler {
	if cfg.Starting == nil {
		cfg.Starting = func() error { return nil }
	}
	h := &handler{cfg: cfg, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))}
	h.listed.path, h.listed.log = cfg.Access.TokensFile, h.log

	served := map[*admin.Route]http.Handler{
		admin.MetricsRoute:        cfg.Metrics,
		admin.ProfilesRoute:       http.HandlerFunc(pprof.Index),
		admin.CPUProfileRoute:     http.HandlerFunc(pprof.Profile),
		admin.ExecutionTraceRoute: http.HandlerFunc(pprof.Trace),
	}
	for _, b := range cfg.Endpoints {
		served[b.Route] = h.reserved(b.Route, h.answer(h.audited(b)))
		if b.Upload {
			served[b.Route] = withTimedBody(served[b.Route])
		}
		if b.Route.Token {
			served[b.Route] = h.withToken(served[b.Route])
		}
		if !b.Route.Early {
			served[b.Route] = h.started(served[b.Route])
		}
	}
	mux := http.NewServeMux()
	for _, r := range admin.Routes() {
		mux.Handle(r.Pattern, h.guard(r.Needs, r.WithoutUnknown(cmp.Or(served[r], h.started(h.answer(noRoute))))))
	}
	mux.Handle("/", h.guard(admin.RightMetrics, h.answer(noRoute)))
	mux.Handle("GET /livez", h.answer(live))
	mux.Handle("GET /readyz", h.answer(h.ready))
	mux.Handle("GET "+admin.TokenFilePath, h.answer(h.tokenFile))
	statuspage.Register(mux)
	return mux
}

type handler struct {
	cfg    Config
	listed listedTokens
	warned sync.Once
	log    *slog.Logger
}

// started responds with an error while the node is starting.
func (h *handler) started(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := h.cfg.Starting(); err != nil {
			h.writeError(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// RequireToken refuses a request that was admitted without a token.
func RequireToken(ctx context.Context) error {
	if admin.ActorOf(ctx).Token != "" {
		return nil
	}
	return fmt.Errorf("%w: a backup contains the node's secrets, so it needs the admin token; "+
		"run partctl as root or as the user that runs partd", admin.ErrUnauthorized)
}

func (h *handler) withToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := RequireToken(r.Context()); err != nil {
			h.log.WarnContext(r.Context(), "refused an admin request without a token", "route", r.Pattern)
			w.Header().Set("WWW-Authenticate", "Bearer")
			h.writeError(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// answer turns a function into a handler: a nil value is 204, an error goes
// through the error table.
func (h *handler) answer(f admin.AnswerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, err := f(w, r)
		switch write, binary := v.(admin.Download); {
		case isWritten(v):
		case err != nil:
			h.writeError(w, r, err)
		case binary:
			h.serveDownload(w, r, write)
		case v == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			writeJSON(w, http.StatusOK, v)
		}
	})
}

func isWritten(v any) bool {
	_, written := v.(admin.Written)
	return written
}

func (h *handler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, code := admin.StatusOf(err)
	if status == http.StatusInternalServerError {
		h.log.ErrorContext(r.Context(), "admin request failed", "path", r.URL.Path, "err", err)
	}
	message := err.Error()
	if errors.Is(err, metadata.ErrNotYet) && h.cfg.UpgradeWaits != nil {
		if waits := h.cfg.UpgradeWaits(r.Context()); waits != "" {
			message += ": " + waits
		}
	}
	writeJSON(w, status, &admin.Error{Code: code, Message: message, Unformed: errors.As(err, new(admin.UnformedError))})
}

// writeJSON responds with v. It ignores a client that has disconnected.
func writeJSON(w http.ResponseWriter, status int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("admin: cannot encode the response: %v", err)) // our own types
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)+1))
	w.WriteHeader(status)
	w.Write(append(b, '\n'))
}

func live(http.ResponseWriter, *http.Request) (any, error) { return struct{}{}, nil }

func noRoute(_ http.ResponseWriter, r *http.Request) (any, error) {
	return nil, fmt.Errorf("%w: this node has no route %s %s", admin.ErrInvalid, r.Method, r.URL.Path)
}

// readyTimeout bounds the work behind one readiness probe; probes give up
// after two seconds.
const readyTimeout = 1500 * time.Millisecond

func (h *handler) ready(_ http.ResponseWriter, r *http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
	defer cancel()
	ready := h.cfg.Ready
	switch check := r.URL.Query().Get("check"); {
	case check != "" && check != "rebuild":
		return nil, fmt.Errorf("%w: unknown check %q; the only one is rebuild", admin.ErrInvalid, check)
	case check != "" && h.cfg.Rebuilt != nil:
		ready = h.cfg.Rebuilt
	}
	if err := ready(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrNotReady, err)
	}
	return struct{}{}, nil
}
