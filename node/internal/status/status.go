// Package status produces what the admin API and the metrics report about nodes and the cluster. It
// reads the node's other components and changes none of them.
//
// A Reporter describes a node that has not opened its registry. A Cluster adds what the registry and
// the other nodes know. Instruments record requests and latencies in both phases.
package status

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/accesslog"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backups"
	"github.com/partstore/partstore/node/bucketlog"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/internal/background"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/census"
	"github.com/partstore/partstore/node/internal/clientload"
	"github.com/partstore/partstore/node/internal/clock"
	"github.com/partstore/partstore/node/internal/configured"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/events"
	"github.com/partstore/partstore/node/internal/keycheck"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/servers"
	"github.com/partstore/partstore/node/internal/view"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/sealing"
	"github.com/partstore/partstore/node/shares"
)

// Config is what a Reporter needs.
type Config struct {
	Self        layout.NodeID
	Name        string
	DataDir     string
	Started     time.Time // when the node started, by Now
	Now         func() time.Time
	Logger      *slog.Logger
	Dir         *membership.Dir
	Agent       *membership.Agent
	Calls       *calls.Client
	Servers     *servers.Servers
	Drives      *drives.Set
	Instruments *Instruments
	Ring        sealing.Ring

	Engine        *erasure.Engine
	Memory        *shares.Pool
	PayloadMemory int // the size of Memory, in MiB

	AccessLog    *accesslog.Log // nil if it is off
	BucketLog    *bucketlog.Log
	HasBackupDir bool // the setting backup_dir is not empty
}

// Reporter reports what a node knows about itself without a registry. It is safe for concurrent use.
type Reporter struct{ cfg Config }

// NewReporter returns a Reporter.
func NewReporter(cfg Config) *Reporter { return &Reporter{cfg} }

// ClusterConfig is what a Cluster needs in addition to its Reporter. The settings are those of node.Config.
type ClusterConfig struct {
	Registry   *metadata.Raft
	Member     *membership.Member
	View       *view.Tracker
	Drives     *drives.Manager
	Background *background.Work
	Census     *census.Counter
	Load       *clientload.Monitor
	Clock      *clock.Clock
	Keys       *keycheck.Scanner
	Configured *configured.Applier
	Manager    *manage.Operator
	Objects    *object.Service
	Lifecycle  *object.Lifecycle
	Backups    *backups.Schedule // nil if the node makes none
	Events     *events.Recorder

	Scheme                 layout.Scheme
	Rebalance              bool
	Standalone             bool   // the settings name no other nodes
	S3URL                  string // in its normal form, or ""
	OutGrace, HealInterval time.Duration
}

// Cluster reports on the whole cluster, as seen from a node with an open registry. It is safe for
// concurrent use.
type Cluster struct {
	*Reporter
	open ClusterConfig

	// hardware has the last drives.Hardware of each layout.NodeID, so that shared space is still
	// counted once while a node is offline.
	hardware    sync.Map
	usableCache usableCache
	usage       atomic.Pointer[usage]

	// These are nil unless this node is the leader.
	found       atomic.Pointer[[]admin.Reason]    // the current findings
	driveCounts atomic.Pointer[admin.StoreCounts] // of the whole cluster
	bucketUsage atomic.Pointer[usageReport]       // with the fullest quotas first
}

// NewCluster returns a Cluster.
func NewCluster(self *Reporter, cfg ClusterConfig) *Cluster {
	return &Cluster{Reporter: self, open: cfg}
}
