package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tlsbatch"
	"github.com/partstore/partstore/node/peer/links"
)

const (
	// idleTimeout is how long the server keeps an idle connection open.
	idleTimeout = 2 * time.Minute
	// headerTimeout limits the time to read the headers of a request.
	headerTimeout = 10 * time.Second
	// stallTimeout is how long a chunk transfer may make no progress before the server aborts it. It is long
	// because the transfer runs at the speed of an end user's upload or download. If the peer's process crashes,
	// the server does not wait this long, because the peer's kernel closes the connection.
	stallTimeout = 10 * time.Minute
)

// Handler serves the calls of one service, which other nodes address by name with Client.Call. If the Handler
// returns an error, the caller receives its text. If that error wraps a *RemoteError, the caller receives the code
// and text of the RemoteError instead. A Handler must be idempotent, because a request may be delivered twice.
type Handler func(ctx context.Context, from layout.NodeID, request []byte) ([]byte, error)

// ServerConfig configures a Server. Fields that are not marked as required have working defaults.
type ServerConfig struct {
	// Self is this node. Required.
	Self layout.NodeID

	// Cluster returns the ID of this node's cluster, or zero if it has not joined one yet. It is called for every
	// request. Required.
	Cluster func() layout.ClusterID

	// Secret is the cluster secret. Required.
	Secret string

	// TLS encrypts every connection, and requires both ends to prove their node ID and cluster ID with a
	// certificate. It must be the same on every node.
	TLS bool

	// Drives looks up a drive of this node. Default: the node has no drives.
	Drives func(layout.DriveID) (chunkstore.Store, bool)

	// Calls are the services for nodes of the same cluster, by name.
	Calls map[string]Handler

	// FormationCalls are additional services that nodes may also call before they have joined a cluster.
	FormationCalls map[string]Handler

	// Invited handles a request from a machine that has a join token (see JoinToken). `until` is the token's
	// expiry, which Invited must check. Join requests are accepted only over TLS. Default: join requests are
	// refused.
	Invited func(ctx context.Context, until time.Time, request []byte) ([]byte, error)

	// Logger receives all logs of the server. Default: discard.
	Logger *slog.Logger
}

func (c ServerConfig) withDefaults() ServerConfig {
	if c.Drives == nil {
		c.Drives = func(layout.DriveID) (chunkstore.Store, bool) { return nil, false }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c ServerConfig) validate() error {
	var errs []error
	if c.Self.IsZero() {
		errs = append(errs, errors.New("field Self is required"))
	}
	if c.Cluster == nil {
		errs = append(errs, errors.New("field Cluster is required"))
	}
	if c.Secret == "" {
		errs = append(errs, errors.New("field Secret is required"))
	}
	return errors.Join(errs...)
}

// Server serves other nodes. It handles chunk transfers, service calls and Raft connections on one listener.
type Server struct {
	cfg   ServerConfig
	log   *slog.Logger
	token string
	tls   *tls.Config // nil without TLS
	http  *http.Server
	raft  *raftListener

	transfers atomic.Int64
	writes    openWrites
	chunks    *chunkConns
	links     *links.Monitor // limits the data in flight when chunks are sent to a peer

	readBuffers tlsbatch.ReadBuffers // for chunk and call connections
}

// NewServer returns a Server that does not listen yet.
func NewServer(cfg ServerConfig) (*Server, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("peer server config: %w", err)
	}
	token, err := deriveToken(cfg.Secret)
	if err != nil {
		return nil, fmt.Errorf("peer server: %w", err)
	}
	log := cfg.Logger.With("component", "peer")
	s := &Server{cfg: cfg, log: log, token: token, raft: newRaftListener(cfg.Self), chunks: newChunkConns()}
	s.links = links.NewMonitor(stallTimeout, nil)
	s.http = &http.Server{
		Handler:           s.routes(),
		ReadHeaderTimeout: headerTimeout,
		ConnState: func(conn net.Conn, state http.ConnState) {
			if state == http.StateNew {
				links.Tune(conn)
			}
		},
		IdleTimeout: idleTimeout,
		ErrorLog:    slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	if cfg.TLS {
		certs, err := newIssuer(cfg.Self, tlsName, cfg.Secret)
		if err != nil {
			return nil, fmt.Errorf("peer server: %w", err)
		}
		s.tls = s.tlsConfig(certs)
	}
	return s, nil
}

// Serve serves connections from ln. After Shutdown or Close it returns nil.
func (s *Server) Serve(ln net.Listener) error {
	if s.tls != nil {
		ln = tls.NewListener(tlsbatch.Listener{Listener: ln}, s.tls)
	}
	if err := s.http.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve peers: %w", err)
	}
	return nil
}

// Shutdown stops listening, and waits until the requests in flight have finished or ctx ends. Raft connections
// that were already accepted stay open, because Raft owns them.
func (s *Server) Shutdown(ctx context.Context) error {
	return errors.Join(s.raft.Close(), s.http.Shutdown(ctx), s.chunks.shutdown(ctx))
}

// Close immediately closes the listener and all connections, including Raft's.
func (s *Server) Close() error {
	s.chunks.end(true)
	return errors.Join(s.raft.Close(), s.http.Close(), s.raft.dropAll())
}

// Transfers returns how many chunks other nodes are reading or writing here.
func (s *Server) Transfers() int { return int(s.transfers.Load()) }

// RaftListener returns the listener for the connections that peers open with Client.DialRaft.
func (s *Server) RaftListener() net.Listener { return s.raft }

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	chunk := chunkPath + "{store}/{chunk}"
	mux.HandleFunc("GET "+streamPath, s.handle(accessRule{}, s.upgradeStream))
	mux.HandleFunc("DELETE "+chunk, s.handle(accessRule{}, s.deleteChunk))
	mux.HandleFunc("GET "+statPath+"{store}/{chunk}", s.handle(accessRule{}, s.statChunk))
	mux.HandleFunc("GET "+listPath+"{store}", s.handle(accessRule{}, s.listChunks))
	mux.HandleFunc("GET "+raftPath, s.handle(accessRule{}, s.upgradeRaft))
	mux.HandleFunc("GET "+callsPath, s.handle(accessRule{}, s.upgradeCalls))
	mux.HandleFunc("POST "+callPath+"{service}", s.serveCall)
	mux.HandleFunc("POST "+invitedPath, s.serveInvited)
	return mux
}

// handler serves one authenticated request. It may return an error only if it has not written a response.
type handler func(w http.ResponseWriter, r *http.Request, from layout.NodeID) error

// handle returns an HTTP handler that checks the request's credentials, calls h, and sends any error as the
// response.
func (s *Server) handle(access accessRule, h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header()[headerNode] = []string{s.cfg.Self.String()}
		from, err := s.admit(r, access)
		if err == nil {
			err = h(w, r, from)
		}
		if err != nil {
			s.writeError(w, r, err)
		}
	}
}

func (s *Server) writeError(w http.ResponseWriter, r *http.Request, err error) {
	code, status := codeOf(err)
	header := headerError
	if remote := (*RemoteError)(nil); errors.As(err, &remote) {
		code, status, header = remote.Code, http.StatusInternalServerError, headerRemoteError
		err = errors.New(remote.Text)
	}
	s.log.DebugContext(r.Context(), "refused peer request", "method", r.Method, "path", r.URL.Path, "code", code, "err", err)
	text := err.Error()
	w.Header().Set(header, code)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text[:min(len(text), maxErrorText)]) // fails only if the caller has disconnected
}
