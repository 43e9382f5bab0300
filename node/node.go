package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/api/accesslog"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/ops/operator"
	"github.com/partstore/partstore/node/ops/status"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/storage/clientload"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
)

// Node is one member of a cluster. Create it with Open, and start it with Run.
//
// Node holds the components that work without the registry (the metadata store that Raft replicates). The field
// `core` holds the components that need the registry. The fields that are declared before `core` do not change
// after Open has returned.
type Node struct {
	cfg     Config
	log     *slog.Logger
	id      layout.NodeID
	started time.Time // when Open was called, according to cfg.Now

	// settings has the current values of the cluster settings. Their fields in cfg are only this node's own values.
	settings *clustersettings.Live
	pace     pace

	ring    sealing.Ring    // the key-encryption keys, which encrypt stored secrets
	transit *transit.Client // of the key service; nil if there is none
	// consoleRing holds keys that are derived from the cluster secret. They encrypt web console sessions if the
	// node has no key-encryption keys.
	consoleRing sealing.Ring
	keyOrigins  keyOrigins
	proxies     front.Proxies
	memory      *shares.Pool // the memory budget for the bodies of client requests and responses, in bytes
	engine      *erasure.Engine
	load        clientload.Meter

	// Open creates these components.
	dir         *membership.Dir
	holds       *holds.Holds
	events      *events.Recorder
	instruments *status.Instruments
	accessLog   *accesslog.Log // nil if the access log is off
	bucketLog   *bucketlog.Log
	servers     *servers.Servers
	gossip      *gossip.Cluster
	calls       *calls.Client
	agent       *membership.Agent
	drives      *drives.Set
	reporter    *status.Reporter
	local       *operator.Local
	services    calls.Table
	peerServer  *peer.Server

	// core holds the components that need the registry. It is nil until Run has opened the registry.
	core atomic.Pointer[core]

	delaysClients bool // the client ports refuse connections during the start; set by Open

	reopen   chan error // receives an error when a component needs the node to restart; see requestReopen
	draining atomic.Bool
	process  process // set by AllowRestart

	minioPaths atomic.Pointer[s3.MinIOPaths] // for the current settings

	rebuildProbed atomic.Bool // readyAndRebuilt has been called

	mu      sync.Mutex
	fail    context.CancelCauseFunc     // makes Run return with the given error; guarded by mu
	closers [closeStages][]func() error // the functions that Close calls, grouped by its stages (see stop.go); guarded by mu
}

// Open validates cfg, locks the data directory, binds the listeners and creates the components that need no
// registry. The node serves no requests until Run is called. If the caller does not call Run, it must call Close.
func Open(_ context.Context, cfg Config) (*Node, error) {
	cfg = cfg.WithDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("node config: %w", err)
	}
	n := &Node{cfg: cfg, started: cfg.Now(), reopen: make(chan error, 1), fail: func(error) {}}
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// open creates the components of n for Open. If open fails, the caller must call Close to release the components
// that were created.
func (n *Node) open() error {
	configuredSecret := n.cfg.ClusterSecret != "" // read this before openDir adds the saved secrets to n.cfg
	if err := n.openDir(); err != nil {
		return err
	}
	if err := n.parseSettings(); err != nil {
		return err
	}
	n.settings = n.cfg.newLiveSettings()
	n.memory = shares.New(int64(n.cfg.PayloadMemory) << 20)
	n.adjustListeners()
	n.pace = newPace(n.settings, n.syncSettings)
	n.engine = erasure.New(erasure.Config{Memory: n.memory})
	n.holds = holds.New(n.dir, n.cfg.Now)
	n.events = events.NewRecorder(n.id, n.log)
	n.instruments = status.NewInstruments(n.cfg.Name)
	n.bucketLog = bucketlog.New(n.cfg.BucketLogInterval, n.log)
	if err := n.openNetwork(); err != nil {
		return err
	}
	n.agent = n.newAgent(!configuredSecret && len(n.cfg.Seeds) == 0)
	n.drives = n.newDrives()
	n.reporter = n.newReporter()
	n.local = n.newLocalOperator()
	n.servers.SetAdminAPI(n.local.Handler())
	if err := n.openPeerServer(); err != nil {
		return err
	}
	n.onClose(closeRequests, n.servers.Close)
	return nil
}

// openDir locks the data directory and reads the node's identity. It fills in the node's name and secrets in n.cfg
// from the values that are saved in the directory. A new node has no saved values. Its name defaults to the host
// name, and it may generate its secrets or take them from Config.JoinToken; see Config.withSecrets.
func (n *Node) openDir() error {
	if err := datadir.Make(n.cfg.DataDir); err != nil {
		return err
	}
	lock, err := datadir.Lock(n.cfg.DataDir)
	if err != nil {
		return err
	}
	n.onClose(closeDir, vfs.LockedFile{File: lock}.Close)
	configured := n.cfg
	saved, err := datadir.LoadSecrets(n.cfg.DataDir)
	if err != nil {
		return err
	}
	var newSecrets *datadir.Secrets
	if n.cfg, newSecrets, err = configured.withSecrets(); err != nil {
		return err
	}
	n.keyOrigins = configured.keyOrigins(*cmp.Or(newSecrets, &saved))
	n.dir, err = membership.OpenDir(membership.DirConfig{
		Path: n.cfg.DataDir, Lock: lock, Name: n.cfg.Name, Temporary: n.cfg.Temporary, NewSecrets: newSecrets, Logger: n.cfg.Logger,
		Standalone: n.cfg.isStandalone(), ForgetDeleted: configured.isStandalone(),
		Mirror: func() { n.drives.MirrorFiles() },
		Announce: func(id datadir.Identity) error {
			return n.gossip.Update(func(self *gossip.Member) {
				self.Cluster, self.Formed, self.Predecessor = id.Cluster, id.Formed, id.Predecessor()
			})
		},
	})
	if err != nil {
		return err
	}
	id := n.dir.Identity()
	n.id, n.cfg.Name, n.log = id.Node, id.Name, n.cfg.Logger.With("node", id.Name)
	return nil
}

// parseSettings turns the key-encryption keys, the key service, the trusted proxies and the access log setting into
// fields of n. It also warns about short secrets.
func (n *Node) parseSettings() (err error) {
	for _, name := range n.cfg.shortSecrets() {
		n.log.Warn("a secret is short enough to be guessed; use a longer one", "secret", name, "want_bytes", minSecret)
	}
	if n.ring, err = sealing.ParseRing(n.cfg.SealingKeys); err != nil {
		return err
	}
	if n.cfg.Vault.Address != "" {
		if n.transit, err = transit.New(n.cfg.Vault); err != nil {
			return err
		}
		n.onClose(closeData, func() error { n.transit.Close(); return nil })
	}
	if n.consoleRing, err = sealing.DeriveRing(n.cfg.ClusterSecret); err != nil {
		return err
	}
	if n.proxies, err = front.ParseProxies(n.cfg.TrustedProxies); err != nil {
		return err
	}
	choice, err := accesslog.ParseChoice(n.cfg.AccessLog)
	if err == nil && choice != (accesslog.Choice{}) {
		n.accessLog = accesslog.New(choice, n.log)
	}
	return err
}

// newAgent returns the component that bootstraps or joins a cluster. privateSecret is true if the node has no
// configured cluster secret and no seeds (addresses of nodes to join). Such a node has generated its own cluster
// secret.
func (n *Node) newAgent(privateSecret bool) *membership.Agent {
	cfg := n.cfg
	return membership.NewAgent(membership.Config{
		Dir: n.dir, Calls: n.calls, Events: n.events, Now: cfg.Now, Logger: n.log, Reopen: n.requestReopen,
		Zone: cfg.Zone, Seeds: cfg.Seeds, BootstrapExpect: cfg.BootstrapExpect, SeedsAreRunning: cfg.SeedsAreRunning,
		OutGrace: n.pace.outGrace, OwnOutGrace: n.settings.Explicit()["out_grace"] != "",
		DriveDirs: cfg.driveDirs(), BackupDir: cfg.backupDir(), Secrets: cfg.secrets(), PrivateSecret: privateSecret,
		Advertise: cfg.Advertise, PeerTLS: cfg.peerTLS(), PeerOnLoopback: servers.IsLoopback(cfg.PeerListen), BeforeJoin: n.promoteSettings,
	})
}

func (n *Node) newDrives() *drives.Set {
	cfg := n.cfg
	return drives.NewSet(drives.Config{
		Self: n.id, Dir: n.dir, Gossip: n.gossip, Events: n.events, Memory: n.memory, Started: n.started, Now: cfg.Now, Logger: n.log,
		Observer: n.instruments.DriveObserver, Reopen: n.requestReopen, Service: cfg.service(),
		DataDir: cfg.DataDir, StoreDirs: cfg.StoreDirs, NoChunksInDataDir: cfg.NoChunksInDataDir, DriveType: cfg.DriveType,
		IgnoreSharedHardware: cfg.IgnoreSharedHardware, FS: cfg.StoreFS,
	})
}

func (n *Node) newReporter() *status.Reporter {
	return status.NewReporter(status.Config{
		Self: n.id, Name: n.cfg.Name, DataDir: n.cfg.DataDir, Started: n.started, Now: n.cfg.Now, Logger: n.log,
		Dir: n.dir, Agent: n.agent, Calls: n.calls, Servers: n.servers, Drives: n.drives, Instruments: n.instruments, Ring: n.ring,
		Engine: n.engine, Memory: n.memory, PayloadMemory: n.cfg.PayloadMemory,
		AccessLog: n.accessLog, BucketLog: n.bucketLog, HasBackupDir: n.cfg.BackupDir != "",
		Installation: n.cfg.installation(), Holds: n.holds, AdminTokenFile: n.cfg.AdminTokenFile,
	})
}

// newLocalOperator returns the part of the admin API that works before the registry is open.
func (n *Node) newLocalOperator() *operator.Local {
	cfg := n.cfg
	return operator.NewLocal(operator.Config{
		Self: n.id, Name: cfg.Name, DataDir: cfg.DataDir, Now: cfg.Now, Logger: n.log,
		Dir: n.dir, Agent: n.agent, Calls: n.calls, Servers: n.servers, Drives: n.drives, Holds: n.holds, Events: n.events,
		Instruments: n.instruments, Metrics: n.reporter.Metrics(), Ring: n.ring, Ready: n.Ready, Rebuilt: n.readyAndRebuilt,
		Settings: operator.Settings{
			Seeds: cfg.Seeds, Advertise: cfg.Advertise, PayloadMemory: cfg.PayloadMemory, DialPeer: cfg.DialPeer, StoreFS: cfg.StoreFS,
			InEffect:   n.settings,
			AdminToken: cfg.AdminToken, AdminTokensFile: cfg.AdminTokensFile, Restricted: cfg.restrictsAdmin,
			RecentLog: cfg.RecentLog, ShownSettings: cfg.ShownSettings, AdminTokenFile: cfg.AdminTokenFile,
			SettingsFile: cfg.SettingsFile, SettingFiles: cfg.SettingFiles, OtherSettings: cfg.OtherSettings, SettingCopies: cfg.SettingCopies,
			OmittedFiles: cfg.Vault.CredentialFiles(),
			Secrets:      cfg.secrets(), ConfiguredKeys: n.keyOrigins.configuredOnly(cfg.usesSavedKeys()),
		},
	})
}
