// Package operator implements the admin API of a node. It has the operations on nodes and drives, and
// adds those of packages status, upgrade, manage and plan.
//
// Local has the few operations that work while the node is starting. Operator has them all.
package operator

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/doctor"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/internal/background"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/clock"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/events"
	"github.com/partstore/partstore/node/internal/holds"
	"github.com/partstore/partstore/node/internal/keycheck"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/servers"
	"github.com/partstore/partstore/node/internal/status"
	"github.com/partstore/partstore/node/internal/upgrade"
	"github.com/partstore/partstore/node/internal/view"
	"github.com/partstore/partstore/node/provision"
	"github.com/partstore/partstore/node/sealing"
	"github.com/partstore/partstore/node/support"
)

// Settings are the node's settings that the doctor checks, or that go into support bundles and
// backups. They are those of node.Config.
type Settings struct {
	Seeds         []string
	Advertise     string
	PayloadMemory int
	DialPeer      func(ctx context.Context, network, addr string) (net.Conn, error)
	StoreFS       vfs.FS
	// Shared lists the settings that must be the same on all nodes.
	Shared string

	AdminToken, AdminTokensFile string
	// Restricted reports whether changes without a token are limited to root and the node's account.
	Restricted func() bool

	RecentLog     *support.Log
	ShownSettings map[string]string
	SettingsFile  string
	SettingFiles  []string
	OtherSettings map[string]string
	SettingCopies []admin.BackupFile

	// Secrets are the secrets in use, wherever they came from.
	Secrets datadir.Secrets
	// ConfiguredKeys returns the key-encryption keys that the settings supply, given the saved secrets.
	ConfiguredKeys func(saved datadir.Secrets) string
}

// Config is what Local needs.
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
	Settings    Settings
}

// Local has the admin operations that need no registry. It is safe for concurrent use.
type Local struct {
	cfg    Config
	drives *doctor.Drives
}

// NewLocal returns the operations of a node that is starting.
func NewLocal(cfg Config) *Local { return &Local{cfg: cfg, drives: new(doctor.Drives)} }

// Ready implements admin.Service.
func (l *Local) Ready(ctx context.Context) error { return l.cfg.Ready(ctx) }

// FoundCluster implements admin.Service.
func (l *Local) FoundCluster(ctx context.Context, dryRun bool) (admin.Founding, error) {
	return l.cfg.Agent.FoundCluster(ctx, dryRun)
}

// OpenConfig is what an Operator needs in addition to Local.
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
	GCGrace     time.Duration

	Manager *manage.Operator
	Planner *plan.Planner
	Upgrade *upgrade.Raiser
}

// Operator implements admin.Service for a node with an open registry. It is safe for concurrent use.
type Operator struct {
	*Local
	*manage.Operator
	*plan.Planner
	*upgrade.Raiser

	open    OpenConfig
	leaving atomic.Bool
}

// New returns the operations of a node whose registry has opened.
func New(starting *Local, cfg OpenConfig) *Operator {
	local := *starting
	local.cfg.Metrics = cfg.Status.Metrics()
	return &Operator{Local: &local, Operator: cfg.Manager, Planner: cfg.Planner, Raiser: cfg.Upgrade, open: cfg}
}

// Leaving reports whether this Operator has removed its own node from the registry.
func (o *Operator) Leaving() bool { return o.leaving.Load() }

// Invite implements admin.Service.
func (o *Operator) Invite(ctx context.Context, lifetime time.Duration) (admin.Invitation, error) {
	return o.open.Member.Invite(ctx, lifetime)
}
