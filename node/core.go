package node

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/grants"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/backup/backupsend"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
	"github.com/partstore/partstore/node/cluster/groups"
	"github.com/partstore/partstore/node/cluster/keycheck"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/upgrade"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/minio/minioadmin"
	"github.com/partstore/partstore/node/minio/takeover"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/configured"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/ops/operator"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/ops/status"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/peer/links"
	"github.com/partstore/partstore/node/storage/background"
	"github.com/partstore/partstore/node/storage/census"
	"github.com/partstore/partstore/node/storage/clientload"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
	"github.com/partstore/partstore/node/storage/rebuildwait"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/target"
)

// core holds the components that need an open registry (the metadata store that Raft replicates). Run creates it
// once the registry is open, so its methods need not check whether a component exists yet. newCore creates the
// components in the order of the fields, and no field changes afterwards.
type core struct {
	*Node
	registry *metadata.Raft
	clock    *clock.Clock
	attempts *object.Attempts
	member   *membership.Member
	follower *clusterconfig.Follower

	view         *view.Tracker
	loadMonitor  *clientload.Monitor
	clusterHolds *holds.Cluster
	gate         *holds.Gate
	background   *background.Work
	census       *census.Counter
	driveManager *drives.Manager
	rebuildWait  *rebuildwait.Wait

	iam           *iam.Service
	targets       *target.Directory
	notifications *notify.Service
	kms           *kms.Keys
	objects       *object.Service
	carriers      *carry.Pool
	migrator      *migrate.Migrator
	carrier       *carry.Carrier
	lifecycle     *object.Lifecycle
	backups       *registrybackup.Schedule // nil if automatic registry backups are disabled
	keys          *keycheck.Scanner

	clusterConfig *clusterconfig.Service

	manager    *manage.Operator
	takeover   *takeover.Takeover // nil unless the node runs on a MinIO volume
	configured *configured.Applier
	status     *status.Cluster
	planner    *plan.Planner
	upgrade    *upgrade.Raiser
	keeper     *groups.Keeper
	operator   *operator.Operator
	adminAPI   http.Handler

	registryCheck registryCheck
	joinWarnings  sync.Map // the events of promoteSettings, which one join calls several times
}

// newCore creates the components, but does not start them. The caller creates clusterClock, because it needs it
// earlier, to open the registry. A component calls `fail` to stop the node with an error.
//
// Some components depend on a component that is created after them. Instead of that component, they receive a
// closure or a method value of the core. This function reads the component from its field in the core only when it
// is called, by which time the field is set.
func (n *Node) newCore(registry *metadata.Raft, clusterClock *clock.Clock, fail func(error)) *core {
	c := &core{Node: n, registry: registry, clock: clusterClock, attempts: &object.Attempts{Now: registry.AttemptTime}}
	c.member = n.agent.NewMember(registry, c.attempts, c.drivesToRegister)
	c.follower = clusterconfig.NewFollower(registry, n.settings, n.log)
	suspects := background.NewSuspects()
	c.createStorage(suspects, fail)
	c.createServices(suspects)
	c.clusterConfig = c.newClusterConfig()
	c.createManagement()
	return c
}

// activate stores c in Node.core, and switches the handlers for other nodes and for the admin API over to the
// components of c. The client APIs are enabled later, by startWorkers.
func (c *core) activate() {
	c.core.Store(c)
	c.member.Activate()
	c.services.Set(c.runningServices())
	c.servers.SetAdminAPI(c.adminAPI)
}

// createStorage creates the components that place, count and repair chunks.
func (c *core) createStorage(suspects *background.Suspects, fail func(error)) {
	cfg := c.cfg
	c.view = view.NewTracker(view.Config{
		Self: c.id, Name: cfg.Name, Registry: c.registry, Gossip: c.gossip, Peers: c.calls.Peers, Attempts: c.attempts, Logger: c.log,
		LocalDrive: c.drives.Direct, HasDrives: func() bool { return len(c.drives.List()) > 0 }, ServingSince: c.servers.ServingSince,
		SmallPartLimit: func() int { return c.settings.Get().SmallPartLimit }, PeerTLS: cfg.peerTLS(),
	})
	c.loadMonitor = clientload.NewMonitor(clientload.Config{
		Self: c.id, Own: &c.load, Registry: c.registry, Calls: c.calls, View: c.view.Current, HealBandwidth: c.pace.healBandwidth,
		LinkSpeed: func() float64 {
			self, _ := c.gossip.Member(c.id)
			return links.InterfaceSpeed(net.ParseIP(self.Host))
		},
	})
	c.clusterHolds = holds.NewCluster(c.holds, holds.ClusterConfig{
		Self: c.id, DataDir: cfg.DataDir, Ask: holds.AskWith(c.calls), Lifetime: c.servers.Lifetime, Logger: c.log,
		Servers: func() []metadata.Server { return c.registry.Status().Servers },
	})
	c.gate = holds.NewGate(c.clusterHolds, holds.GateConfig{
		Registry: c.registry, Diverged: c.member.Diverged, Nodes: c.view.Nodes, AskRestore: holds.AskRestoreWith(c.calls),
	})
	c.background = background.New(background.Config{
		Self: c.id, Registry: c.registry, Dir: c.dir, Member: c.member, Drives: c.drives, View: c.view, Holds: c.clusterHolds, Suspects: suspects,
		Load: c.loadMonitor, Calls: c.calls, Events: c.events, Engine: c.engine, Attempts: c.attempts, Memory: c.memory, Now: cfg.Now, Logger: c.log,
		DataDir: cfg.DataDir, GCGrace: c.pace.gcGrace, GCInterval: c.pace.gcInterval,
		OrphanInterval: c.pace.orphanInterval, HealInterval: c.pace.healInterval,
		ScrubPeriod: c.pace.scrubPeriod, HealBandwidth: c.pace.healBandwidth, PayloadMemory: cfg.PayloadMemory, Gate: c.gate,
	})
	c.census = census.NewCounter(census.Config{
		Registry: c.registry, View: c.view, Drives: c.drives, Logger: c.log, HealInterval: c.pace.healInterval,
	})
	c.driveManager = drives.NewManager(c.drives, drives.ManagerConfig{
		Registry: c.registry, View: c.view, Calls: c.calls, Attempts: c.attempts, Zone: cfg.Zone, Workers: c.background, Tallies: c.census.Tallies, Fail: fail,
	})
	c.rebuildWait = c.newRebuildWait()
}

// drivesToRegister returns the drives that the node records in the registry at this start. A node can use more
// than gossip.MaxDrives drives only from cluster version 7 on. A new cluster begins at version 1, and raises its
// version soon after bootstrap. If the node has more than gossip.MaxDrives drives and the cluster is new,
// drivesToRegister therefore first waits for the cluster to reach version 7.
func (c *core) drivesToRegister(ctx context.Context) ([]metadata.Drive, error) {
	if len(c.drives.List()) > gossip.MaxDrives {
		c.upgrade.AwaitFirstRaise(ctx)
	}
	return c.driveManager.ToRegister()
}

// lifecyclePace is the minimum pause between two registry commands that apply bucket lifecycle rules.
const lifecyclePace = 5 * time.Millisecond

// createServices creates the components that work on users, buckets and objects.
func (c *core) createServices(suspects *background.Suspects) {
	cfg := c.cfg
	c.iam = &iam.Service{
		Registry: grants.Registry{Raft: c.registry}, Ring: c.ring,
		RootKeyID: cfg.AccessKeyID, RootSecret: cfg.SecretAccessKey, ImplicitRootKey: cfg.ImplicitRootKey,
		AllowShortSecrets: cfg.AllowShortSecrets, Clock: func() (time.Time, error) { return c.clock.Corrected(c.clock.Read()) },
	}
	c.targets = &target.Directory{Registry: c.registry, Ring: c.ring, OpenVolume: c.openMinIOVolume, DialS3: cfg.DialS3}
	c.onClose(closeData, func() error { c.targets.Close(); return nil })
	c.notifications = notify.New(notify.Config{Registry: c.registry, Targets: c.targets, Recheck: 10 * cfg.FeedInterval})
	minioKey, _, _ := strings.Cut(cfg.MinIOKMSSecretKey, ":")
	c.kms = kms.New(kms.Config{
		Registry: c.registry, Ring: c.ring, Transit: c.transit, MinIOKey: minioKey, External: provision.ExternalKMSKeys(cfg.Provision), Now: cfg.Now, Logger: c.log,
	})
	c.objects = object.New(object.Config{
		Registry: c.forClients(), Settings: settingsParser{}, Sealing: c.ring, KMS: c.kms, Engine: c.engine, Holders: c.view.Holders, Attempts: c.attempts,
		Avoid: c.view.WriteFailed, GiveUp: c.view.GiveUp, Busy: c.view.Busy, Recheck: c.view.AwaitPlacement, AvoidReads: c.view.AvoidReads,
		Suspect: suspects.Unreadable, Split: c.member.Diverged, FullMessage: c.background.FullMessage,
		AwaitSpace: c.background.AwaitSpace, InUse: &c.background.InUse,
		Redundancy: c.redundancyGuard(), Now: c.clock.Now, Logger: c.log,
	})
	c.settings.Follow(c.adjustServices)
	c.carriers = c.newCarriers()
	c.migrator = c.newMigrator(c.objects)
	c.carrier = c.newCarrier()
	c.lifecycle = &object.Lifecycle{
		Registry: c.registry, Settings: settingsParser{}, Leads: c.registry.Leads, Now: cfg.Now, Pace: lifecyclePace, Logger: c.log,
		Agree: c.expiryDate, Awaited: c.replicationProgress().Awaited, Schedule: c.background.Tasks.Add("lifecycle scan"),
		Held: c.gate.KeepsObjects, LiveMaxAge: c.pace.maxUploadAge,
	}
	c.backups = c.scheduleBackups(c.dir.Identity().Cluster)
	c.keys = keycheck.NewScanner(keycheck.Config{
		Registry: c.registry, Ring: c.ring, Alone: c.member.IsAlone, Saved: c.savedKeys(), Logger: c.log,
	})
}

// clocks returns a clock.Peers, with which this node compares its clock with those of other nodes. The time of
// another node is taken from that node's response to a status request.
func (c *core) clocks() clock.Peers {
	return clock.Peers{
		Nodes: func() []layout.NodeID { return clock.Reference(c.registry.Status().Servers) },
		Ask:   func(ctx context.Context, node layout.NodeID) (time.Time, error) { return c.status.ClockOf(ctx, node) },
	}
}

// createManagement creates the components behind the admin API.
func (c *core) createManagement() {
	cfg := c.cfg
	consoleURL, s3URL, _ := cfg.publicURLs() // Config.Validate has already checked the URLs
	naming := configured.NamingRegistry{Registry: grants.Registry{Raft: c.registry}, Hosts: c.objects.Hosts}
	provisioner := provision.Service{Registry: naming, Now: cfg.Now, KMS: c.kms}
	c.manager = &manage.Operator{
		Self: c.id, NodeName: cfg.Name, Cluster: c.dir.Cluster(), Started: c.started, ConsoleURL: consoleURL, Logger: c.log,
		FeedLimits: c.pace.feedLimits,
		Registry:   c.registry, IAM: c.iam, Ring: c.ring, KMS: c.kms, TargetDirectory: c.targets, Holders: c.view.Holders, Lifecycle: c.lifecycle,
		Objects: c.objects, Migrator: c.migrator, NewSyncer: c.newSyncer, Memory: c.memory,
		Now: cfg.Now, ClusterTime: c.clock.Now, CheckClock: c.clock.Trusted, Ref: c.view.Ref, WebsiteURL: c.websiteURL, CheckBucketName: naming.CheckBucketName,
		Hold: c.servers.Hold, Release: c.servers.Release, ServesClients: c.servers.ServesClients, Receiving: c.anyReceiving,
		OtherKeyUsers: func(ctx context.Context) []admin.NodeRef { return c.status.OtherKeyUsers(ctx) },
		BackupsSince:  func(ctx context.Context, t time.Time) []admin.BackupFiles { return c.status.BackupsSince(ctx, t) },
	}
	c.createTakeover()
	c.configured = configured.NewApplier(configured.Config{
		Registry: c.registry, Manager: c.manager, IAM: c.iam, Targets: c.targets, Provisioner: provisioner, Logger: c.log, DataDir: cfg.DataDir,
		Buckets: cfg.Buckets, Webhooks: cfg.Webhooks, RemovedWebhooks: cfg.RemovedWebhooks, WebhookCreated: cfg.WebhookCreated, Provision: cfg.Provision,
	})
	c.status = status.NewCluster(c.reporter, status.ClusterConfig{
		ClusterConfig: c.clusterConfig,
		Registry:      c.registry, Member: c.member, View: c.view, Drives: c.driveManager, Background: c.background, Census: c.census,
		Load: c.loadMonitor, Clock: c.clock, Keys: c.keys, KMS: c.kms, Configured: c.configured, Manager: c.manager, Objects: c.objects,
		Lifecycle: c.lifecycle, Backups: c.backups, Events: c.events, Carriers: c.carriers, Carrier: c.carrier,
		Scheme: cfg.Scheme, Rebalance: c.pace.rebalance, Standalone: cfg.isStandalone(), S3URL: s3URL,
		OutGrace: c.pace.outGrace, HealInterval: c.pace.healInterval,
		GCGrace: c.pace.gcGrace, Gate: c.gate, RebuildWait: c.rebuildWait,
	})
	c.planner = &plan.Planner{
		Self: c.id, Registry: c.registry, GCGrace: c.pace.gcGrace, Now: c.clock.Now, View: c.view.Last, Unresponsive: c.view.Unresponsive,
		Nodes: c.status.Nodes, Members: c.status.MembersAndNodes, Seconds: c.loadMonitor.Seconds, Speed: c.loadMonitor.Speed,
		Locate: c.background.Locate, Lost: c.background.LostOn,
	}
	c.upgrade = upgrade.NewRaiser(upgrade.Config{
		Registry: c.registry, Member: c.member, Ask: c.status.ForUpgrade, View: c.view, Gossip: c.gossip, Logger: c.log,
	})
	c.keeper = groups.NewKeeper(groups.Config{
		Registry: c.registry, Member: c.member, View: c.view, Upgrade: c.upgrade, Planner: c.planner, IAM: c.iam,
		Ask: c.status.ForController, Nodes: c.status.Nodes, Gossip: c.gossip, Events: c.events, Logger: c.log,
		Scheme: c.cfg.Scheme, BootstrapExpect: c.cfg.BootstrapExpect, Rebalance: c.pace.rebalance,
		OutGrace: c.pace.outGrace, GCInterval: c.pace.gcInterval,
	})
	c.operator = operator.New(c.local, operator.OpenConfig{
		Registry: c.registry, Member: c.member, View: c.view, Drives: c.driveManager, Background: c.background, Status: c.status,
		Clocks: c.clocks(), Keys: c.keys, IAM: c.iam, Provisioner: provisioner, GCGrace: c.pace.gcGrace,
		Endpoints: []admin.Binding{minioadmin.ImportUsersEndpoint(c.iam, c.memory)},
		Manager:   c.manager, Planner: c.planner, Groups: c.keeper, Upgrade: c.upgrade, Restart: c.newRestarter(),
		Holds: c.clusterHolds, Gate: c.gate, RebuildWait: c.rebuildWait, ClusterConfig: c.clusterConfig,
		BackupSender: &backupsend.Sender{
			Registry: c.registry, Objects: c.objects, Holders: c.view.Holders, Engine: c.engine, Memory: c.memory, Locate: c.background.Locate,
		},
	})
	c.adminAPI = c.operator.Handler()
}

// Leading reports whether this node believes that it is the Raft leader of the registry.
func (n *Node) Leading() bool {
	c := n.core.Load()
	return c != nil && c.registry.Leads()
}

// EmptyCaches frees the memory of the registry's cache. Call it when the node is idle. The cache fills again as
// the registry is read.
func (n *Node) EmptyCaches() {
	if c := n.core.Load(); c != nil {
		c.registry.EmptyCache()
	}
}
