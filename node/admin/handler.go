package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin/console"
)

// Service is what the node provides. Its errors wrap the sentinels of metadata
// or of this package; errors.go maps them to the wire.
type Service interface {
	AccessService
	BucketService
	ClusterService
	DoctorService
	DomainService
	EventService
	GarbageService
	InvitationService
	MemberService
	ObjectService
	OverviewService
	RegistryService
	RepairService
	SchemeService
	ScrubService
	StatusService
	StopService
	StoreService
	SupportService
	TrafficService
	UpgradeService
	UploadService
}

// Config says what a handler serves, and to whom.
type Config struct {
	Service Service
	Metrics http.Handler
	Access  Access

	// Endpoints serves the routes that have no field of their own, which includes every new route.
	Endpoints []Binding

	// Starting returns why the node cannot answer yet, and nil once it can. Until then
	// its service is asked for no more than FoundCluster, Ready, Doctor and Support.
	// Default: it can.
	Starting func() error

	// Unusable returns the status of a node that cannot start because its registry needs recovery,
	// and nil for any other node. Default: nil.
	Unusable func() *Status

	// Rebuilt serves /readyz?check=rebuild. It is like Service.Ready, but also fails while the node waits for
	// the rebuild of a lost volume. Default: Service.Ready.
	Rebuilt func(context.Context) error

	// Holds serves the routes that hold and release chunks. Default: there are no such routes.
	Holds HoldService

	// Index serves the route that rebuilds the registry's index. Default: there is no such route.
	Index IndexService

	// Buckets serves the routes that create and delete buckets. Default: there are no such routes.
	Buckets BucketEditor

	// Versioning serves the routes for versioning and object lock. Default: there are no such routes.
	Versioning VersioningService

	// Replicas serves the routes for replica mode. Default: there are no such routes.
	Replicas ReplicaService

	// Restores serves the routes that restore a bucket to an earlier time. Default: there are no such routes.
	Restores BucketRestorer

	// Migrations serves the routes that migrate buckets from other stores. Default: there are no such routes.
	Migrations MigrationService

	// StartMigration starts a migration for which the bucket's owner is named. Default: that is refused.
	StartMigration func(context.Context, MigrationStart) (Migration, error)

	// Provisioner serves the route that applies a provisioning document. Default: there is no such route.
	Provisioner Provisioner

	// Identities serves the routes for scoped keys, restricted users, policies and user groups.
	// Default: there are no such routes.
	Identities IdentityService

	// WebIdentities serves the routes for OIDC providers and roles. Default: there are no such routes.
	WebIdentities WebIdentityService

	// Targets serves the routes for targets. Default: there are no such routes.
	Targets TargetService

	// ResealKMSKeys is AccessService.ResealKeys for KMS keys. It also returns the names of those that it cannot
	// decrypt. Default: there are no KMS keys.
	ResealKMSKeys func(ctx context.Context) (changed int, lost []string, err error)

	// Verify compares a bucket with the bucket of a target, and Verifications returns the stored
	// results of a bucket. Default: there are no such routes.
	Verify        func(ctx context.Context, q VerifyRequest, o VerifyObserver) (VerifyReport, error)
	Verifications func(ctx context.Context, bucket string) ([]Verification, error)

	// Feeds serves the routes for change feeds. Default: there are no such routes.
	Feeds FeedService

	// Replication serves the routes that compare and repair a replication. Default: there are no such routes.
	Replication Replication

	// Quotas serves the routes for quotas. Default: there are no such routes.
	Quotas QuotaService

	// BackupChunks writes the chunks that a backup of the node requests. Default: there is no such route.
	BackupChunks func(ctx context.Context, q BackupChunksRequest, w io.Writer) error

	// Record records an operator's change as an event. Default: it is only logged.
	Record func(ctx context.Context, kind, reason string)

	// Logger receives all logs. Default: discard.
	Logger *slog.Logger
}

// NewHandler returns the API of a node.
func NewHandler(cfg Config) http.Handler {
	if cfg.Starting == nil {
		cfg.Starting = func() error { return nil }
	}
	if cfg.Unusable == nil {
		cfg.Unusable = func() *Status { return nil }
	}
	h := &handler{cfg: cfg, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))}
	h.listed.path, h.listed.log = cfg.Access.TokensFile, h.log

	served := map[*route]http.Handler{
		metricsRoute:         cfg.Metrics,
		profilesRoute:        http.HandlerFunc(pprof.Index),
		cpuProfileRoute:      http.HandlerFunc(pprof.Profile),
		executionTraceRoute:  http.HandlerFunc(pprof.Trace),
		backUpRegistry.route: h.started(http.HandlerFunc(h.registryBackup)),
	}
	if cfg.Verify != nil {
		served[verifyBucket.route] = h.started(http.HandlerFunc(h.verifyBucket))
	}
	if cfg.BackupChunks != nil {
		served[readBackupChunks.route] = h.started(http.HandlerFunc(h.backupChunks))
	}
	for _, b := range slices.Concat(h.bindService(), h.bindAccess(), h.bindBuckets(), h.bindTransfers(), cfg.Endpoints) {
		served[b.route] = h.answer(h.audited(b))
		if b.upload {
			served[b.route] = withTimedBody(served[b.route])
		}
		if b.route.token {
			served[b.route] = h.withToken(served[b.route])
		}
		if !b.route.early {
			served[b.route] = h.started(served[b.route])
		}
	}
	mux := http.NewServeMux()
	for _, r := range routes {
		mux.Handle(r.pattern, h.guard(r.needs, r.withoutUnknown(cmp.Or(served[r], h.answer(noRoute)))))
	}
	mux.Handle("/", h.guard(RightMetrics, h.answer(noRoute)))
	mux.Handle("GET /livez", h.answer(live))
	mux.Handle("GET /readyz", h.answer(h.ready))
	mux.Handle("GET "+tokenFilePath, h.answer(h.tokenFile))
	console.Register(mux)
	return mux
}

type handler struct {
	cfg    Config
	listed listedTokens
	warned sync.Once
	last   lastOverview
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
	if ActorOf(ctx).Token != "" {
		return nil
	}
	return fmt.Errorf("%w: a backup contains the node's secrets, so it needs the admin token; "+
		"run partctl as root or as the user that runs partd", ErrUnauthorized)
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

// answerFunc returns the value to send as the JSON response.
type answerFunc func(*http.Request) (any, error)

// answer turns a function into a handler: a nil value is 204, an error goes
// through the error table.
func (h *handler) answer(f answerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, err := f(r)
		switch write, binary := v.(download); {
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

func (h *handler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, code := statusOf(err)
	if status == http.StatusInternalServerError {
		h.log.ErrorContext(r.Context(), "admin request failed", "path", r.URL.Path, "err", err)
	}
	message := err.Error()
	if errors.Is(err, metadata.ErrNotYet) {
		if u, asked := h.cfg.Service.Upgrade(r.Context()); asked == nil && u.Waits != "" {
			message += ": " + u.Waits
		}
	}
	writeJSON(w, status, &Error{Code: code, Message: message})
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

func live(*http.Request) (any, error) { return struct{}{}, nil }

func noRoute(r *http.Request) (any, error) {
	return nil, fmt.Errorf("%w: this node has no route %s %s", ErrInvalid, r.Method, r.URL.Path)
}

// readyTimeout bounds the work behind one readiness probe; probes give up
// after two seconds.
const readyTimeout = 1500 * time.Millisecond

func (h *handler) ready(r *http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
	defer cancel()
	ready := h.cfg.Service.Ready
	switch check := r.URL.Query().Get("check"); {
	case check != "" && check != "rebuild":
		return nil, fmt.Errorf("%w: unknown check %q; the only one is rebuild", ErrInvalid, check)
	case check != "" && h.cfg.Rebuilt != nil:
		ready = h.cfg.Rebuilt
	}
	if err := ready(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotReady, err)
	}
	return struct{}{}, nil
}

// list makes an absent list an empty one: [] in JSON, not null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
