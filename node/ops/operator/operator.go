// Package operator implements the operations behind a node's admin API. Package admin declares the routes, and
// package server serves them. This package implements the operations on nodes and drives itself, and
// delegates the others to the packages status, upgrade, manage and plan.
//
// Local provides the few operations that work before the node has opened its registry (the metadata store).
// Operator provides all operations once the registry is open.
package operator

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/tokenfile"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/backup/backuprepair"
	"github.com/partstore/partstore/node/backup/backupsend"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/groups"
	"github.com/partstore/partstore/node/cluster/keycheck"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/upgrade"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/doctor"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/ops/restart"
	"github.com/partstore/partstore/node/ops/status"
	"github.com/partstore/partstore/node/ops/support"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/background"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
	"github.com/partstore/partstore/node/storage/rebuildwait"
)

// Settings holds the node's settings that this package needs: those that "partctl doctor" checks, those that
// control access to the admin API, and those that go into backups and support bundles (archives of diagnostics).
// Fields without a comment are copied from node.Config, which documents them.
type Settings struct {
	Seeds         []string
	Advertise     string
	PayloadMemory int
	DialPeer      func(ctx context.Context, network, addr string) (net.Conn, error)
	StoreFS       vfs.FS
	// InEffect has the values of the cluster settings on this node.
	InEffect *clustersettings.Live

	AdminToken, AdminTokensFile string
	AdminTokenFile              *tokenfile.File
	// Restricted reports whether only two local accounts may make changes without an admin token: root, and the
	// account that runs the node.
	Restricted func() bool

	RecentLog     *support.Log
	ShownSettings map[string]string
	SettingsFile  string
	SettingFiles  []string
	OmittedFiles  []string // see admin.BackupNode.Omitted
	OtherSettings map[string]string
	SettingCopies []admin.BackupFile

	// Secrets are the secrets that the node uses, whether they come from the settings or from the data directory.
	Secrets datadir.Secrets
	// ConfiguredKeys lists those key-encryption keys that come from the settings and not from the data
	// directory. Key-encryption keys encrypt the secrets in the registry.
	ConfiguredKeys string
}

// adminToken returns the configured admin token that is in effect.
func (s Settings) adminToken() string {
	if s.AdminTokenFile != nil {
		return s.AdminTokenFile.Token()
	}
	return s.AdminToken
}

// Config holds the dependencies of Local. All of them exist before the registry is open.
type Config struct {
	Self        layout.NodeID
	Name        string
	DataDir     string
	Now         func() time.Time
	Logger      *slog.Logger
	Dir         *membership.Dir
	Agent       *membership.Agent
	Calls       *calls.Client
	Servers     *servers.Servers
	Drives      *drives.Set
	Holds       *holds.Holds
	Events      *events.Recorder
	Instruments *status.Instruments
	Metrics     prometheus.Gatherer
	Ring        sealing.Ring
	Ready       func(context.Context) error
	Rebuilt     func(context.Context) error // see server.Config
	Settings    Settings
}

// Local implements the admin operations that do not need the registry. It is safe for concurrent use.
type Local struct {
	cfg    Config
	drives *doctor.Drives
}

// NewLocal returns a Local for a node that is starting.
func NewLocal(cfg Config) *Local { return &Local{cfg: cfg, drives: new(doctor.Drives)} }

// FoundCluster bootstraps a cluster from the nodes that this node can see. With
// dryRun, it only lists those nodes.
func (l *Local) FoundCluster(ctx context.Context, dryRun bool) (admin.Founding, error) {
	return l.cfg.Agent.FoundCluster(ctx, dryRun)
}

// OpenConfig holds the dependencies of Operator that need an open registry.
type OpenConfig struct {
	Registry    *metadata.Raft
	Member      *membership.Member
	View        *view.Tracker
	Drives      *drives.Manager
	Background  *background.Work
	Status      *status.Cluster
	Clocks      clock.Peers
	Keys        *keycheck.Scanner
	IAM         *iam.Service
	Provisioner provision.Service
	GCGrace     tunable.Duration

	Holds        *holds.Cluster
	Gate         *holds.Gate
	BackupSender *backupsend.Sender
	RebuildWait  *rebuildwait.Wait

	ClusterConfig *clusterconfig.Service

	Endpoints []admin.Binding // served by packages of higher layers

	Manager *manage.Operator
	Planner *plan.Planner
	Groups  *groups.Keeper
	Upgrade *upgrade.Raiser
	Restart *restart.Restarter
}

// Operator serves the admin API of a node with an open registry. It is safe for concurrent use.
type Operator struct {
	*Local
	*manage.Operator
	*plan.Planner
	*upgrade.Raiser
	*restart.Restarter

	open    OpenConfig  // the dependencies that need an open registry; the others are in Local.cfg
	leaving atomic.Bool // see Leaving

	remnants backuprepair.Remnants
	last     lastOverview
}

// New returns the Operator of a node whose registry is open. The argument `starting` is the Local that the node
// has used so far. The Operator embeds a copy of that Local, with the full set of metrics in place of the smaller
// set of a starting node.
func New(starting *Local, cfg OpenConfig) *Operator {
	local := *starting
	local.cfg.Metrics = cfg.Status.Metrics()
	return &Operator{Local: &local, Operator: cfg.Manager, Planner: cfg.Planner, Raiser: cfg.Upgrade, Restarter: cfg.Restart, open: cfg}
}

// Leaving reports whether a ChangeMembers call on this node has removed or replaced this node.
func (o *Operator) Leaving() bool { return o.leaving.Load() }

// Invite creates a join token, a secret with which a new node can join the cluster.
// The token expires after lifetime.
func (o *Operator) Invite(ctx context.Context, lifetime time.Duration) (admin.Invitation, error) {
	joinToken, err := o.open.Member.Invite(ctx, lifetime)
	if err != nil {
		return joinToken, err
	}
	shared, err := o.open.ClusterConfig.Promote(ctx, admin.ActorOf(ctx).String())
	o.open.ClusterConfig.AddOwnDefaults(&shared)
	if len(shared.Promoted)+len(shared.Skipped) > 0 {
		joinToken.Settings = &shared
	}
	return joinToken, err
}
