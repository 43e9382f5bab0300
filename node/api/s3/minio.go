package s3

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
)

// MinIOPaths answers the URLs below /minio/ that set-ups written for MinIO call on the S3 port:
// the health checks, and the admin API, which is refused with a pointer to partctl unless AdminAPI is set.
type MinIOPaths struct {
	// Domains are those below which a host name may address a bucket. Such a request is for
	// an object, whatever its path.
	Domains front.Domains

	// Ready returns nil if the node can serve clients.
	Ready func(context.Context) error

	// Cluster reports whether the cluster can serve reads and writes. It is called only after Ready has succeeded.
	// If it is nil, the checks of the cluster follow Ready.
	Cluster func() (reads, writes bool)

	// LacksBucket reports whether a bucket is known not to exist.
	LacksBucket func(ctx context.Context, name string) bool

	// StartingUntil makes the liveness check fail before this time, until Ready first succeeds.
	StartingUntil time.Time

	// AdminAPI leaves requests for the admin API to the caller; see IsAdmin.
	AdminAPI bool

	wasReady atomic.Bool

	mu      sync.Mutex
	checked time.Time
	health  health
}

// health holds the result of each check. Each implies the one before it.
type health struct{ ready, reads, writes bool }

const (
	// readyAge is how long a result of Ready is reused. Anyone may ask, and it writes to a drive.
	readyAge = time.Second
	// readyTimeout bounds one call of Ready.
	readyTimeout = 1500 * time.Millisecond
)

// Serve answers the request if it is one of these, and reports whether it did. "minio" is a
// valid bucket name, so everything else is left to the S3 API.
func (m *MinIOPaths) Serve(w http.ResponseWriter, r *http.Request) bool {
	path, query := front.SplitTarget(r.RequestURI)
	rest, ok := strings.CutPrefix(path, "/minio/")
	if !ok || hostBucket(front.NormalHost(r.Host), m.Domains) != "" {
		return false
	}
	switch rest {
	case "health/live", "health/ready", "health/cluster", "health/cluster/read":
		if r.Method != http.MethodGet && r.Method != http.MethodHead || r.Header["Authorization"] != nil || strings.Contains(query, "Signature=") {
			return false
		}
		m.serveHealth(w, r, rest)
		return true
	}
	if !m.AdminAPI && m.IsAdmin(r) && m.LacksBucket(r.Context(), "minio") {
		turnAway(w, r, http.StatusNotImplemented, signature.NotImplemented, "The MinIO admin API is turned off. Set minio_admin_api to true, or use partctl instead, such as partctl status or partctl user; docs/guides/clients.md lists the replacement for each mc command.")
		return true
	}
	return false
}

// IsAdmin reports whether a request has a path of the admin API, and no bucket in its host name.
func (m *MinIOPaths) IsAdmin(r *http.Request) bool {
	path, _ := front.SplitTarget(r.RequestURI)
	return (strings.HasPrefix(path, "/minio/admin/v3/") || strings.HasPrefix(path, "/minio/admin/v4/")) &&
		hostBucket(front.NormalHost(r.Host), m.Domains) == ""
}

func (m *MinIOPaths) serveHealth(w http.ResponseWriter, r *http.Request, check string) {
	introduce(w.Header(), newRequestID())
	w.Header().Set("Cache-Control", "no-store")
	switch {
	case r.URL.Query().Get("maintenance") == "true": // asks whether the node may be stopped, so 200 could be a lie
		turnAway(w, r, http.StatusNotImplemented, signature.NotImplemented, "The maintenance check is not supported. Use partctl node ok-to-stop.")
	case m.passes(r.Context(), check):
		w.WriteHeader(http.StatusOK)
	default:
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (m *MinIOPaths) passes(ctx context.Context, check string) bool {
	switch check {
	case "health/live":
		return m.wasReady.Load() || time.Now().After(m.StartingUntil) || m.recentHealth(ctx).ready
	case "health/cluster":
		return m.recentHealth(ctx).writes
	case "health/cluster/read":
		return m.recentHealth(ctx).reads
	}
	return m.recentHealth(ctx).ready
}

func (m *MinIOPaths) recentHealth(ctx context.Context) health {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.checked) >= readyAge {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readyTimeout) // other requests share the result
		defer cancel()
		m.health = m.checkHealth(ctx)
		m.checked = time.Now()
		m.wasReady.CompareAndSwap(false, m.health.ready)
	}
	return m.health
}

func (m *MinIOPaths) checkHealth(ctx context.Context) health {
	if m.Ready(ctx) != nil {
		return health{}
	}
	reads, writes := true, true
	if m.Cluster != nil {
		reads, writes = m.Cluster()
	}
	return health{ready: true, reads: reads, writes: reads && writes}
}
