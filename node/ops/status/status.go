// Package status produces what the admin API and the metrics report about nodes and the cluster. It mostly reads
// the node's other components. The leader also records events about health problems and nearly full quotas.
//
// A node starts in two phases, before and after it opens the registry (the Raft-replicated metadata store). In the
// first phase, a Reporter describes the node. In the second, a Cluster adds what the registry and the other nodes
// know. Instruments records requests and latencies in both phases.
package status

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tokenfile"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/accesslog"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/keycheck"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/ops/configured"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/background"
	"github.com/partstore/partstore/node/storage/census"
	"github.com/partstore/partstore/node/storage/clientload"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
	"github.com/partstore/partstore/node/storage/rebuildwait"
	"github.com/partstore/partstore/node/transfer/carry"
)

// Config holds the dependencies of a Reporter. All of them exist before the registry is open.
type Config struct {
	Self        layout.NodeID
	Name        string
	DataDir     string
	Started     time.Time // when the node started, according to Now
	Now         func() time.Time
	Logger      *slog.Logger
	Dir         *membership.Dir
	Agent       *membership.Agent
	Holds       *holds.Holds
	Calls       *calls.Client
	Servers     *servers.Servers
	Drives      *drives.Set
	Instruments *Instruments
	Ring        sealing.Ring

	Installation admin.Installation

	AdminTokenFile *tokenfile.File // nil unless the admin token is reloaded

	Engine        *erasure.Engine
	Memory        *shares.Pool
	PayloadMemory int // the size of Memory, in MiB

	AccessLog    *accesslog.Log // nil if the access log is disabled
	BucketLog    *bucketlog.Log
	HasBackupDir bool // true if the backup_dir setting is not empty
}

// Reporter reports what a node knows about itself without a registry. It is safe for concurrent use.
type Reporter struct{ cfg Config }

// NewReporter returns a Reporter.
func NewReporter(cfg Config) *Reporter { return &Reporter{cfg} }

// ClusterConfig holds the dependencies that a Cluster needs in addition to its Reporter. Scheme, Rebalance,
// OutGrace, HealInterval and GCGrace are the settings with the same names in node.Config, which documents them.
type ClusterConfig struct {
	ClusterConfig *clusterconfig.Service

	Registry   *metadata.Raft
	Member     *membership.Member
	View       *view.Tracker
	Drives     *drives.Manager
	Background *background.Work
	Gate       *holds.Gate
	Census     *census.Counter
	Load       *clientload.Monitor
	Clock      *clock.Clock
	Keys       *keycheck.Scanner
	KMS        *kms.Keys
	Configured *configured.Applier
	Manager    *manage.Operator
	Objects    *object.Service
	Lifecycle  *object.Lifecycle
	Backups    *registrybackup.Schedule // nil if the node makes no backups
	Events     *events.Recorder
	Carriers   *carry.Pool
	Carrier    *carry.Carrier

	RebuildWait *rebuildwait.Wait

	Scheme                 layout.Scheme
	Rebalance              tunable.Value[bool]
	Standalone             bool   // true if the node's configuration lists no other nodes
	S3URL                  string // the configured public URL of the S3 API, normalized; "" if there is none
	OutGrace, HealInterval tunable.Duration
	GCGrace                tunable.Duration
}

// Cluster reports on the whole cluster, as seen from a node with an open registry. It is safe for
// concurrent use.
type Cluster struct {
	*Reporter
	open ClusterConfig // the dependencies that need an open registry; the others are in Reporter.cfg

	// hardware maps each layout.NodeID to the drives.Hardware that the node last reported, which says which of the
	// node's drives share a file system. The value is kept so that shared space is not counted twice even while
	// the node is offline.
	hardware     sync.Map
	activities   sync.Map // the activity that each layout.NodeID last reported
	profiles     sync.Map // the *clusterconfig.Profile that each layout.NodeID last reported
	forecasts    forecastCache
	usageHistory atomic.Pointer[usageHistory]

	// WatchFindings and WatchUsage set the following fields. They are nil unless this node is the leader.
	leaderFindings atomic.Pointer[[]admin.Reason]    // the cluster's current health problems
	driveCounts    atomic.Pointer[admin.StoreCounts] // drive counts and space of the whole cluster
	bucketUsage    atomic.Pointer[usageReport]       // usage of buckets and quotas, the fullest quotas first
}

// NewCluster returns a Cluster that extends self, the Reporter of this node.
func NewCluster(self *Reporter, cfg ClusterConfig) *Cluster {
	return &Cluster{Reporter: self, open: cfg}
}
