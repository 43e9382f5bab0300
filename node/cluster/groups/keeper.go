// Package groups does the leader's work on placement groups. A placement group is an ordered list of drives on
// which parts are stored with one erasure coding scheme. Each position in the list is a slot.
//
// The package creates the groups of a new cluster, switches an automatically chosen scheme to a wider one when
// drives are added, and retires the groups of old schemes. It also sets up the controller, which moves slots
// between drives (see package control).
package groups

import (
	"context"
	"log/slog"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/cluster/control"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/upgrade"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Config holds the dependencies of a Keeper. The fields from Scheme onward are settings, which node.Config
// documents.
type Config struct {
	Registry *metadata.Raft
	Member   *membership.Member
	View     *view.Tracker
	Ask      func(context.Context, layout.NodeID) (control.Report, error)
	Nodes    func(context.Context) []admin.Node
	Upgrade  *upgrade.Raiser
	Planner  *plan.Planner
	IAM      *iam.Service
	Gossip   *gossip.Cluster
	Events   *events.Recorder
	Logger   *slog.Logger

	Scheme               layout.Scheme
	BootstrapExpect      int
	Rebalance            tunable.Value[bool]
	OutGrace, GCInterval tunable.Duration
}

// Keeper provides the background loops that maintain the placement groups. Every node runs them, but they act only
// on the leader.
type Keeper struct{ cfg Config }

// NewKeeper returns a Keeper.
func NewKeeper(cfg Config) *Keeper { return &Keeper{cfg} }
