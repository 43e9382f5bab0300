package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/console"
	"github.com/partstore/partstore/node/dialect"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/qingstor"
	"github.com/partstore/partstore/node/s3"
	"github.com/partstore/partstore/node/shares"
	"github.com/partstore/partstore/node/sts"
	"github.com/partstore/partstore/node/traffic"
)

// Limits of a client connection. Bodies have no time limit as a whole: a slow
// client holds a connection and little else. One that stopped is found by the
// listener, and one that is slow while others wait.
const (
	readHeaderTimeout = 10 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
)

// clientListener lets clients in, and has what is spoken with them.
type clientListener struct {
	net.Listener
	handler     atomic.Pointer[http.Handler]
	unencrypted http.HandlerFunc // answers plain requests to a node with a certificate
}

func (d *clientListener) speak(h http.Handler) { d.handler.Store(&h) }

func (d *clientListener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if front.Unencrypted(r) {
		d.unencrypted(w, r)
		return
	}
	(*d.handler.Load()).ServeHTTP(w, r)
}

// dialectKey finds the dialect of a request in its context.
type dialectKey struct{}

// serveDialect lets clients in by a listener. They have the places of all dialects
// together.
func (n *Node) serveDialect(d *clientListener, ln net.Listener, places *shares.Pool) error {
	d.Listener = front.NewListener(n.proxies.Listener(ln), n.cfg.StallTimeout, places, n.certificate)
	return serveHTTP(n.client, d)
}

// openAPIs prepares the servers for clients and operators.
func (n *Node) openAPIs() {
	n.qingstor.speak(http.HandlerFunc(qingstor.ServeStarting))
	n.s3.speak(sts.Route(http.HandlerFunc(sts.ServeStarting), http.HandlerFunc(s3.ServeStarting)))
	n.qingstor.unencrypted = qingstor.ServeUnencrypted
	n.s3.unencrypted = sts.Route(http.HandlerFunc(sts.ServeUnencrypted), http.HandlerFunc(s3.ServeUnencrypted))
	n.console.speak(http.HandlerFunc(console.ServeStarting))
	n.console.unencrypted = console.ServeUnencrypted
	n.website.speak(http.HandlerFunc(s3.ServeStarting))
	n.website.unencrypted = s3.ServeUnencrypted
	n.requests.ctx, n.requests.cancel = context.WithCancel(context.Background()) // until Close
	minio := n.minioPaths()
	n.client = &http.Server{
		BaseContext: func(ln net.Listener) context.Context { return context.WithValue(n.requests.ctx, dialectKey{}, ln) },
		ConnContext: front.ConnContext,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			listener := r.Context().Value(dialectKey{}).(*clientListener)
			if listener == &n.s3 && !front.Unencrypted(r) && minio.Serve(w, r) {
				return // a health check is no client load
			}
			if listener != &n.console {
				n.serveAsLoad(listener, w, r)
				return
			}
			// Only the console's S3 requests are client load: an open page must not slow down healing.
			if !n.requests.hold() {
				panic(http.ErrAbortHandler)
			}
			defer n.requests.flying.Done()
			listener.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
	}
	n.onClose(closeNetwork, n.requests.close)
	n.onClose(closeNetwork, n.client.Close)
	o := n.operator()
	n.admin = &http.Server{
		Handler: admin.NewHandler(admin.Config{
			Service: o, WebIdentities: o, Targets: o, Quotas: o, Metrics: promhttp.HandlerFor(n.metrics.registry, promhttp.HandlerOpts{}),
			StartMigration: o.StartMigrationFor, Verify: o.Verify, Verifications: o.Verifications,
			Access:     admin.Access{Token: n.cfg.AdminToken, TokensFile: n.cfg.AdminTokensFile, Own: n.makeToken, Restricted: n.restrictsAdmin},
			Versioning: o, Feeds: o, Replicas: o, Restores: o, Migrations: o, Index: o,
			Replication: o.Replication(), Endpoints: o.endpoints(), BackupChunks: o.backupChunks,
			Record: n.recordChange, Starting: n.starting, Unusable: n.unusableStatus, Holds: o, Buckets: o, Provisioner: o, Identities: o, Logger: n.log,
		}),
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
	}
	n.adminAPI = n.admin.Handler
	n.onClose(closeNetwork, n.admin.Close)
}

// serveAsLoad serves a request that background work yields to.
func (n *Node) serveAsLoad(h http.Handler, w http.ResponseWriter, r *http.Request) {
	if !n.requests.begin(r.Context()) {
		panic(http.ErrAbortHandler) // Close was called while this one was on its way in
	}
	defer n.requests.end(r.Context())
	defer n.served.own.track(r.Context())()
	h.ServeHTTP(w, r)
}

// requests counts the client requests in flight, so that Close can wait until
// none is left that could touch what is closed next, and healing knows of them.
type requests struct {
	ctx    context.Context // of every request; ends with close
	cancel context.CancelFunc

	mu     sync.Mutex
	closed bool
	flying sync.WaitGroup
	all    map[context.Context]bool // of those that fly
	last   time.Time                // when the last one landed
}

// hold makes close wait for a request that does not count as load, until flying.Done is called.
func (q *requests) hold() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.flying.Add(1)
	}
	return !q.closed
}

func (q *requests) begin(ctx context.Context) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	q.flying.Add(1)
	if q.all == nil {
		q.all = map[context.Context]bool{}
	}
	q.all[ctx] = true
	return true
}

func (q *requests) end(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.flying.Done()
	delete(q.all, ctx)
	q.last = time.Now()
}

func (q *requests) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.all)
}

// observe takes a client request that is over.
func (n *Node) observe(a *dialect.Access) {
	a.Node = n.cfg.Name
	n.metrics.request(a)
	n.hour.Add((*traffic.Request)(a))
	n.tap.Add((*traffic.Request)(a))
	n.access.Add(a)
	n.bucketLog.Add((*traffic.Request)(a))
	if a.Sets && a.Code == "" {
		n.auditSetting(a)
	}
}

// quietAfter is how long after the last request a node is quiet.
const quietAfter = time.Second

// quiet reports whether no client waits for this node, or did a moment ago. For whom
// the node waits does not count: one slow client would hold healing up for all.
func (q *requests) quiet() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ctx := range q.all {
		if !front.WaitsForClient(ctx, quietAfter) {
			return false
		}
	}
	return time.Since(q.last) > quietAfter
}

// close ends the requests in flight and waits for them.
func (q *requests) close() error {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.cancel()
	q.flying.Wait()
	return nil
}

// operator is what this node does for operators: it implements admin.Service.
type operator struct {
	*Node
	*manage.Operator
	*plan.Planner
}

func (n *Node) operator() operator { return operator{n, &n.manager, &n.planner} }

// endpoints collects the result of each exported method that only returns an admin.Binding, so that
// a route is bound beside its implementation and needs no entry in a list.
func (o operator) endpoints() (all []admin.Binding) {
	for _, method := range reflect.ValueOf(o).Methods() {
		if bind, ok := method.Interface().(func() admin.Binding); ok {
			all = append(all, bind())
		}
	}
	return all
}

// openOperator connects the admin operations to the registry. Until then the admin API refuses them.
func (n *Node) openOperator() {
	consoleURL, _, _ := n.cfg.publicURLs() // Validate has checked them
	n.manager = manage.Operator{
		Self: n.id, NodeName: n.cfg.Name, Cluster: n.formation.cluster(), Started: n.started, ConsoleURL: consoleURL, Logger: n.log,
		FeedLimits: feed.Limits{Bucket: int64(n.cfg.FeedBucketLimit), Total: int64(n.cfg.FeedTotalLimit)},
		Registry:   n.registry, IAM: n.iam, Ring: n.ring, TargetDirectory: n.targets, Holders: &n.holders, Lifecycle: &n.lifecycle,
		Now: n.cfg.Now, ClusterTime: n.clusterTime, Ref: n.ref, OtherKeyUsers: n.sealOtherwise,
		Hold: n.requests.hold, Release: n.requests.flying.Done, ServesClients: n.servesClients.Load, NewSyncer: n.newSyncer,
		Memory: n.memory, WebsiteURL: n.websiteURL, CheckBucketName: namingRegistry{n.registry, n}.CheckBucketName,
	}
	n.planner = plan.Planner{
		Self: n.id, Registry: n.registry, GCGrace: n.cfg.GCGrace, Now: n.clusterTime,
		View: n.view.Load, Nodes: n.operator().nodes, Members: n.operator().membersAndNodes, Seconds: n.yieldingSeconds,
		Speed: n.speed,
	}
}
