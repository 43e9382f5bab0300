// Package clusterconfig keeps the cluster's settings in the registry: it applies them on this node, lists and changes
// them for the admin API, and finds the nodes that differ. Package clustersettings declares them.
//
// Invariants:
//
//   - A change replaces the revision that it was validated and previewed against, or nothing.
//   - A change and its events are one registry command.
//   - Promotion never replaces a cluster value, and never brings back one that was unset.
package clusterconfig

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/peer/calls"
)

// Config holds the dependencies of a Service. All but SettingsFile and OutOfRange are required.
type Config struct {
	Follower *Follower
	Calls    *calls.Client
	Nodes    func() []admin.NodeRef
	IsAlone  func() bool

	// EncryptedBefore says that an earlier run, or a node of a restored backup, had default_encryption in its own settings.
	EncryptedBefore bool

	SettingsFile string
	Installation admin.Installation
	RootKey      map[string]string // see Profile
	OutOfRange   map[string]admin.OutOfRange

	// PlainReplication lists the replication to targets without HTTPS.
	PlainReplication func(context.Context) ([]metadata.Consumer, error)

	// Preview says in sentences what the whole cluster would delete if the setting with this key changed. If it returns
	// "", the change needs no confirmation. It is called only for settings that can delete.
	Preview func(ctx context.Context, key string, from, to *clustersettings.Values) (string, error)
}

// Service manages the cluster's settings through one node. It is safe for concurrent use.
type Service struct {
	*Follower
	cfg Config

	peers peerPoll
}

// New returns a Service.
func New(cfg Config) *Service {
	if cfg.EncryptedBefore {
		cfg.Follower.inheritEncryption()
	}
	s := &Service{Follower: cfg.Follower, cfg: cfg}
	s.peers = peerPoll{
		servers: func() []metadata.Server { return s.registry.Status().Servers },
		online:  s.isOnline, ask: s.followPeer, needless: s.knowsEncryption,
	}
	return s
}
