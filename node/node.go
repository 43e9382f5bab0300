package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/accesslog"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backups"
	"github.com/partstore/partstore/node/bucketlog"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/doctor"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/holders"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/internal/lost"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/schedule"
	"github.com/partstore/partstore/node/migrate"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/repair"
	"github.com/partstore/partstore/node/sealing"
	"github.com/partstore/partstore/node/shares"
	"github.com/partstore/partstore/node/target"
	"github.com/partstore/partstore/node/traffic"
)

// Node is one member of a cluster.
type Node struct {
	cfg Config
	log *slog.Logger
	id  layout.NodeID

	started time.Time // by cfg.Now

	lock  *os.File    // of the data directory
	fresh atomic.Bool // nothing was kept in the data directory yet

	secrets   *datadir.Secrets // to be kept with the identity; nil: none. Of formation.mu
	hostNamed bool             // the node is named after its host by default
	secluded  bool             // nobody else has the cluster secret, if there is no cluster yet

	backupHolds nodebackup.Holds

	run        layout.RequestID // of this process
	registered atomic.Uint32    // its first incarnation

	formation  *formation
	gossip     *cluster.Cluster
	peers      *peer.Client
	server     *peer.Server
	serving    time.Time    // since when clients are let in
	memory     *shares.Pool // for what clients send and are sent, in bytes
	engine     *erasure.Engine
	avoid      *object.Avoidance // stores that failed a write
	avoidReads *object.Avoidance // stores that failed a read, or were slow
	holders    holders.Lookup
	attempts   object.Attempts
	metrics    *metrics
	tap        traffic.Tap
	hour       traffic.Hour
	drives     doctor.Drives
	ring       sealing.Ring
	proxies    front.Proxies
	clock      clock
	lifecycle  object.Lifecycle
	bucketLog  *bucketlog.Log

	consoleRing sealing.Ring // lets the root user sign in to the console if ring is empty

	keysMissing atomic.Pointer[[]string] // IDs of key-encryption keys that are in use and not in ring

	provisionFinding atomic.Pointer[string] // how Config.Provision differs from the registry

	certificate *front.Certificate // for clients and operators; nil: they speak plain HTTP

	listeners listeners
	client    *http.Server // all that clients speak
	qingstor  clientListener
	s3        clientListener
	console   clientListener
	website   clientListener
	requests  requests
	admin     *http.Server
	adminAPI  http.Handler // of admin, without its TLS check; the console calls it too
	token     ownToken     // of the admin API
	mirror    mirror       // of the data directory

	objects       *object.Service   // set before servesClients
	migrator      *migrate.Migrator // likewise
	servesClients atomic.Bool       // the client ports no longer answer that the node is starting
	trialPassed   atomic.Bool       // the last trial write of Ready

	usableCache usableCache
	hardware    hardwareState

	viewMu    sync.Mutex // keeps a slow refreshView from replacing a newer View
	view      atomic.Pointer[layout.View]
	viewStale chan struct{}

	knownPeers atomic.Pointer[[]datadir.Peer] // other members, those that are down too

	// registry and stores are set before opened is closed, and not touched
	// before that by anyone but Run. Peers reach the stores once stored is closed.
	opened   chan struct{}
	stored   chan struct{}
	registry *metadata.Raft
	iam      *iam.Service
	targets  *target.Directory
	manager  manage.Operator
	planner  plan.Planner

	notifications *notify.Service
	stores        driveSet
	garbage       *repair.Collector
	walker        *repair.Walker
	lostParts     *lost.Parts
	tasks         *schedule.Tasks
	making        repair.Pacer // of what the node makes to heal, however many stores it has
	slowest       slowestNode
	census        atomic.Pointer[census]
	backups       *backups.Schedule // nil: the node makes none
	lookedAt      atomic.Bool       // by an operator, since that was taken
	usage         atomic.Pointer[usage]
	served        served

	met      *repair.Suspects // chunks that readers of this node could not read
	suspects *repair.Suspects // chunks of this node's stores that somebody could not read

	untold       chan untoldEvent
	clientEvents hourlyQuota

	fenced      chan struct{} // has a token after a store fenced itself, or was opened or closed
	moved       chan error    // has why the node is to be opened again with another address
	draining    atomic.Bool
	leaving     atomic.Bool                    // an operator removed the node from the registry
	access      *accesslog.Log                 // nil: none is kept
	found       atomic.Pointer[[]admin.Reason] // what is wrong with the cluster; nil: this node does not lead
	bucketUsage atomic.Pointer[usageReport]    // with the fullest quotas first; nil: this node does not lead
	outdated    atomic.Pointer[string]         // why the registry needs a newer program; nil: it does not
	aside       atomic.Pointer[string]         // why the node stands aside; nil: it does not
	unusable    atomic.Pointer[string]         // why the registry needs recovery; nil: it does not
	splits      splits                         // of others
	fail        context.CancelCauseFunc        // ends Run

	mu      sync.Mutex
	closers [closeStages][]func() error // of each stage, in the order of opening
}

// lifecyclePace is the shortest pause between two commands of lifecycle rules.
const lifecyclePace = 5 * time.Millisecond

// Open takes the data directory, binds the listeners and prepares the node.
// Nothing is served before Run.
func Open(_ context.Context, cfg Config) (_ *Node, err error) {
	cfg = cfg.WithDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("node config: %w", err)
	}
	memory := shares.NewQueue(int64(cfg.PayloadMemory)<<20, cfg.QueueTimeout)
	n := &Node{
		cfg:       cfg,
		log:       cfg.Logger,
		run:       layout.NewRequestID(),
		started:   cfg.Now(),
		memory:    memory,
		engine:    erasure.New(erasure.Config{Memory: memory}),
		viewStale: make(chan struct{}, 1),
		opened:    make(chan struct{}),
		stored:    make(chan struct{}),
		fenced:    make(chan struct{}, 1),
		moved:     make(chan error, 1),
		met:       repair.NewSuspects(maxSuspects, suspectAgain),
		suspects:  repair.NewSuspects(maxSuspects, suspectAgain),
		untold:    make(chan untoldEvent, maxUntold),
		fail:      func(error) {},
	}
	n.stores.init()
	n.view.Store(&layout.View{})
	n.holders = holders.Lookup{View: n.currentView, Store: n.storeByID, Encrypted: cfg.peerTLS()}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.Close())
		}
	}()
	nameIsSet := cfg.Name != ""
	id, err := n.openDir()
	if err != nil {
		return nil, err
	}
	cfg = n.cfg
	n.log = cfg.Logger.With("node", cfg.Name)
	for _, name := range cfg.guessable() {
		n.log.Warn("a secret is short enough to be guessed; use a longer one", "secret", name, "want_bytes", minSecret)
	}
	if n.ring, err = sealing.ParseRing(cfg.SealingKeys); err != nil {
		return nil, err
	}
	if n.consoleRing, err = sealing.DeriveRing(cfg.ClusterSecret); err != nil {
		return nil, err
	}
	if n.proxies, err = front.ParseProxies(cfg.TrustedProxies); err != nil {
		return nil, err
	}
	if n.certificate, err = cfg.loadCertificate(); err != nil {
		return nil, err
	}
	n.id = id.Node
	n.clock.nodes, n.clock.ask = n.clockNodes, n.askClock
	n.lifecycle.Settings, n.lifecycle.Leads, n.lifecycle.Now, n.lifecycle.Agree = documents{}, n.Leading, n.cfg.Now, n.clock.agree
	n.lifecycle.Pace, n.lifecycle.MaxAge, n.lifecycle.Logger = lifecyclePace, n.cfg.MaxUploadAge, n.log
	if choice, err := accesslog.ParseChoice(cfg.AccessLog); err != nil {
		return nil, err
	} else if choice != (accesslog.Choice{}) {
		n.access = accesslog.New(choice, n.log)
	}
	n.bucketLog = bucketlog.New(cfg.BucketLogInterval, n.log)
	n.metrics = newMetrics(n)
	if err := n.listeners.bind(cfg); err != nil {
		return nil, err
	}
	n.onClose(closeNetwork, n.listeners.Close)
	if err := bindOptional(&n.listeners.website, "websites", "website_listen", cfg.WebsiteListen, "", n.log); err != nil {
		return nil, err
	}
	if err := bindOptional(&n.listeners.s3, "S3 API", "s3_listen", cfg.S3Listen, defaultS3Listen, n.log); err != nil {
		return nil, err
	}
	if err := n.openPeers(); err != nil {
		return nil, err
	}
	n.avoid = object.NewAvoidance(n.tryStore(object.TrialWrite), n.staleView, n.log.With("for", "writing"))
	n.avoidReads = object.NewAvoidance(n.tryStore(object.TrialRead), nil, n.log.With("for", "reading"))
	n.formation = &formation{
		self: n.id, name: cfg.Name, expect: cfg.BootstrapExpect, seeds: cfg.Seeds, grace: cfg.OutGrace, id: id, log: n.log,
		save: n.saveIdentity, call: n.callFormation,
		secluded: n.secluded, hostNamed: n.hostNamed, nameIsSet: nameIsSet, dataDir: cfg.DataDir,
	}
	if len(cfg.Seeds) == 0 && cfg.BootstrapExpect == 0 {
		n.formation.expect = 1 // there is nobody to wait for
	}
	if id.Cluster.IsZero() {
		n.formation.drives = datadir.FindUsedDrives(cfg.DataDir, cfg.driveDirs())
		n.formation.before = n.whoWasHere()
	}
	if err := n.openGossip(id); err != nil {
		return nil, err
	}
	n.formation.gossip = n.gossip
	// Last, so that the default does not take a port that another setting names.
	if err := bindOptional(&n.listeners.console, "console", "console_listen", cfg.ConsoleListen, cfg.autoConsoleListen(), n.log); err != nil {
		return nil, err
	}
	n.openAPIs()
	return n, nil
}

// openDir locks the data directory, reads whose it is, and completes the configuration
// with what is kept there.
func (n *Node) openDir() (datadir.Identity, error) {
	if err := datadir.Make(n.cfg.DataDir); err != nil {
		return datadir.Identity{}, err
	}
	lock, err := datadir.Lock(n.cfg.DataDir)
	if err != nil {
		return datadir.Identity{}, err
	}
	n.onClose(closeDir, vfs.LockedFile{File: lock}.Close)
	n.lock = lock
	if err := n.forgetDeleted(); err != nil {
		return datadir.Identity{}, err
	}
	id, err := datadir.Load(n.cfg.DataDir, n.cfg.Name)
	if err != nil {
		return id, err
	}
	n.hostNamed = n.nameAfterHost(&id)
	set := n.cfg
	if n.cfg, n.secrets, err = n.cfg.withSecrets(); err != nil {
		return id, err
	}
	n.secluded = set.ClusterSecret == "" && len(n.cfg.Seeds) == 0
	if n.cfg.Name = id.Name; id.Formed {
		n.loadPeers()
	}
	n.fresh.Store(datadir.LacksIdentity(n.cfg.DataDir))
	return id, nil
}

func (n *Node) openPeers() (err error) {
	cluster := func() layout.ClusterID { return n.formation.cluster() }
	n.peers, err = peer.NewClient(peer.ClientConfig{
		Self: n.id, Cluster: cluster, Secret: n.cfg.ClusterSecret, Logger: n.log,
		TLS: n.cfg.peerTLS(), Resolve: n.resolvePeer, Dial: n.cfg.DialPeer, Observe: observer(n.metrics.latencies.peers),
		Numeric: func(addr string) string { return n.gossip.Numeric(addr) },
	})
	if err != nil {
		return err
	}
	n.onClose(closeNetwork, n.peers.Close)
	n.holders.Links = n.peers.Links()
	n.server, err = peer.NewServer(peer.ServerConfig{
		Self: n.id, Cluster: cluster, Secret: n.cfg.ClusterSecret, Logger: n.log,
		TLS:            n.cfg.peerTLS(),
		Stores:         n.servedStore,
		Calls:          n.services(),
		FormationCalls: map[string]peer.Handler{serviceForm: handler(n.handleFormation)},
		Invited:        n.handleInvited,
	})
	if err != nil {
		return err
	}
	n.onClose(closeNetwork, n.server.Close)
	return nil
}

func (n *Node) openGossip(id datadir.Identity) (err error) {
	n.gossip, err = cluster.Open(cluster.Config{
		Self: cluster.Member{
			ID: n.id, Name: n.cfg.Name, Zone: n.cfg.Zone, Host: n.advertise(),
			Cluster: id.Cluster, Formed: id.Formed, TLS: n.cfg.peerTLS(), Predecessor: id.Predecessor(),
			ClientPort: n.listeners.port(n.listeners.client),
			PeerPort:   n.listeners.port(n.listeners.peer),
			AdminPort:  n.listeners.port(n.listeners.admin),
		},
		Listen: n.cfg.GossipListen, Seeds: n.cfg.Seeds, Known: n.knownAddrs, LastAddr: id.Gossip, Secret: n.cfg.ClusterSecret,
		ProbeTimeout: n.cfg.GossipProbeTimeout, Reachable: n.cfg.GossipReachable, Logger: n.log.With("component", "gossip"),
	})
	if err != nil {
		return err
	}
	n.onClose(closeNetwork, n.gossip.Close)
	return nil
}

// Run serves until ctx is cancelled or a part of the node fails, then drains
// and waits for every goroutine it started. It returns nil after a clean
// shutdown, and an error wrapping metadata.ErrDamaged or metadata.ErrEarlierCopy
// if the node found its registry unusable, or metadata.ErrDiskFault if its disk had one; opened again, it goes
// on (see Serve).
func (n *Node) Run(ctx context.Context) error {
	// What the drain needs lives on after ctx ended.
	services, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	n.mu.Lock()
	n.fail = stop
	n.mu.Unlock()
	n.logStart()
	var wg sync.WaitGroup
	serve := func(what string, run func(context.Context) error) {
		wg.Go(func() {
			if err := run(services); err != nil && services.Err() == nil {
				stop(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	serve("peer listener", func(context.Context) error { return n.server.Serve(n.listeners.peer) })
	serve("admin listener", n.serveOperators)
	places := front.NewPlaces()
	serve("client listener", func(context.Context) error { return n.serveDialect(&n.qingstor, n.listeners.client, places) })
	if ln := n.listeners.s3; ln != nil {
		serve("S3 listener", func(context.Context) error { return n.serveDialect(&n.s3, ln, places) })
	}
	if ln := n.listeners.website; ln != nil {
		serve("website listener", func(context.Context) error { return n.serveDialect(&n.website, ln, places) })
	}
	if ln := n.listeners.console; ln != nil {
		serve("console listener", func(context.Context) error { return n.serveDialect(&n.console, ln, places) })
	}
	if n.access != nil {
		serve("access log", func(ctx context.Context) error { return n.access.Run(ctx, n.cfg.AccessLogPath) })
	}
	if n.certificate != nil {
		serve("certificate", n.watchCertificate)
	}
	serve("gossip", n.gossip.Run)
	serve("data directory", n.watchDir)
	serve("identity", n.watchTwins)

	err := n.start(ctx, services, serve)
	if err == nil {
		select {
		case <-ctx.Done():
			n.drain()
		case err = <-n.moved:
			n.drain()
		case <-services.Done():
			err = context.Cause(services)
		}
	}
	if ctx.Err() != nil {
		n.gossip.AnnounceStop() // a node that was still starting has not drained; for others it repeats a datagram
		err = nil
	}
	if n.keepsDamaged(err) {
		err = errors.Join(err, n.markUnusable(err))
	} else if givenUp(err) {
		err = errors.Join(err, n.giveUpRegistry(err))
	}
	stop(nil)
	err = errors.Join(err, n.Close())
	wg.Wait()
	return err
}

// start brings the node into its cluster and up to serving.
func (n *Node) start(ctx, services context.Context, serve func(string, func(context.Context) error)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(services, func() { cancel(context.Cause(services)) })()

	if id := n.formation.identity(); id.Formed {
		serve("formation", n.formation.watchForeign)
	} else if err := id.CheckVersion(); err != nil {
		return n.awaitUpgrade(ctx, err)
	} else if err := n.formation.run(ctx); err != nil {
		return fmt.Errorf("find cluster: %w", err)
	}
	serve("other clusters", n.formation.tellOfForeign)
	n.leaveTrace()
	if err := n.openCore(ctx); vfs.IsFull(err) {
		return n.awaitSpace(ctx, err)
	} else if errors.Is(err, metadata.ErrDiskFault) {
		return n.awaitDisk(ctx, err)
	} else if errors.Is(err, metadata.ErrNewer) {
		serve("stores", n.watchStores)
		return n.awaitUpgrade(ctx, err)
	} else if errors.Is(err, errUnusable) {
		serve("stores", n.watchStores)
		return n.awaitRecovery(ctx, err)
	} else if errors.Is(err, metadata.ErrOtherHistory) {
		serve("stores", n.watchStores)
		return n.standAside(ctx, err)
	} else if err != nil {
		return err
	}
	if err := n.startWorkers(ctx, serve); err != nil {
		return err
	}
	return n.register(ctx)
}
