// Package upgrade raises the cluster version, which determines the newest data formats that nodes may write. The
// leader raises it once every member supports a newer version. The version never falls, so an operator can hold it
// at its current value to keep a downgrade possible. See "Cluster version" in metadata/DESIGN.md.
package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Config holds the dependencies of a Raiser.
type Config struct {
	Registry *metadata.Raft
	Member   *membership.Member
	Ask      func(context.Context, layout.NodeID) admin.UpgradeMember
	View     *view.Tracker
	Gossip   *gossip.Cluster
	Logger   *slog.Logger
}

// Raiser raises and holds the cluster version. It is safe for concurrent use.
type Raiser struct{ cfg Config }

// NewRaiser returns a Raiser.
func NewRaiser(cfg Config) *Raiser { return &Raiser{cfg} }

// raiseInterval is how often the leader checks whether the cluster version can be raised.
const raiseInterval = 2 * time.Second

// Run calls RaiseNow periodically while this node is the leader, until ctx is done.
func (ra *Raiser) Run(ctx context.Context) error {
	return tick.EveryWhileLeading(ctx, ra.cfg.Registry.Leads, raiseInterval, nil, func(ctx context.Context) { ra.RaiseNow(ctx) })
}

// RaiseNow raises the cluster version to the newest version that all members support, unless an operator has set
// the upgrade hold. It does nothing if the cluster version has already reached metadata.Known, the newest version
// that this binary supports.
//
// It reports whether another call may succeed soon. That is the case in these situations:
//
//   - This node is not the leader.
//   - The membership changed during the call.
//   - A member did not respond or the raise failed, and no member was shut down. Gossip alone may take a slow node for dead.
func (ra *Raiser) RaiseNow(ctx context.Context) (again bool) {
	if ra.cfg.Registry.Knows(metadata.Known) {
		return false
	}
	if !ra.cfg.Registry.Leads() {
		return true
	}
	u := ra.survey(ctx)
	waits, slow := u.Waits, slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool { return m.Knows == 0 })
	if next := min(u.Common(), metadata.Known); next > u.Version && !u.Held() && len(ra.cfg.View.FormerMembers()) == 0 {
		if err := ra.cfg.Registry.RaiseVersion(ctx, next); err != nil {
			waits, slow, again = err.Error(), true, errors.Is(err, metadata.ErrMembersChanged)
		}
	}
	if waits != "" {
		ra.cfg.Logger.Info("the cluster version is not raised yet", "version", u.Version, "reason", waits)
	}
	return again || slow && !slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool { return ra.cfg.Gossip.Stopped(m.ID) })
}

// machines returns the members of the registry, with each former identity replaced by its successor.
func (ra *Raiser) machines() (nodes []layout.NodeID) {
	t, _ := ra.cfg.Registry.LocalTopology()
	successors := ra.cfg.View.Successors(t)
	for _, server := range ra.cfg.Registry.Status().Servers {
		if node := cmp.Or(successors[server.Node], server.Node); !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// awaitsRetirement says why a former identity delays an upgrade: it cannot confirm a new version.
func awaitsRetirement(former admin.NodeRef) string {
	return fmt.Sprintf("the former identity of %s (ID %s) is not retired yet; the leader retires it once its data is rebuilt, "+
		"all data is readable and no restore hold is active", former.Name, former.ID)
}

// adviseRemoval continues a message about a silent member whose drives are all marked dead. Health no longer shows such a
// node, but it still has to confirm each version.
func (ra *Raiser) adviseRemoval(m admin.UpgradeMember) string {
	t, _ := ra.cfg.Registry.LocalTopology()
	drives := slices.DeleteFunc(slices.Clone(t.Stores), func(d metadata.Drive) bool { return d.Node != m.ID })
	inService := func(d metadata.Drive) bool { return t.DriveState(d.ID).State != metadata.DriveDead }
	if m.Knows > 0 || len(drives) == 0 || slices.ContainsFunc(drives, inService) {
		return ""
	}
	return fmt.Sprintf(`; the drives of %s are dead, so if it is permanently lost, run "partctl node decommission %s"`, m.Name, m.ID)
}

// survey asks every member for its release, the newest version that it supports (Knows), its minimum version
// (MinimumVersion) and whether an operator has set the upgrade hold on it (Holds). Knows is 0 for a member that did not
// respond. Former identities (see package former) are left out.
func (ra *Raiser) survey(ctx context.Context) admin.Upgrade {
	u := admin.Upgrade{Version: ra.cfg.Registry.Version()}
	former := ra.cfg.View.FormerMembers()
	u.Members = fanout.Map(ra.machines(), func(node layout.NodeID) admin.UpgradeMember {
		m := ra.cfg.Ask(ctx, node)
		m.NodeRef = ra.cfg.View.Ref(node)
		return m
	})
	slices.SortFunc(u.Members, func(a, b admin.UpgradeMember) int { return strings.Compare(a.Name, b.Name) })
	u.Assess()
	for _, m := range u.Members {
		if u.Waits != "" {
			u.Waits += ra.adviseRemoval(m)
		}
	}
	if len(former) > 0 && u.Common() > u.Version && !u.Held() {
		u.Waits = awaitsRetirement(ra.cfg.View.Ref(former[0]))
	}
	return u
}

// firstRaiseTimeout limits the wait in AwaitFirstRaise. The timeout is meant to expire only if another node stays
// offline. It is long because an online node with 64 drives can take minutes to initialize them.
const firstRaiseTimeout = 10 * time.Minute

// AwaitFirstRaise waits until a new cluster, which starts at version 1, has reached version 7. Versions before 7
// support only gossip.MaxDrives drives on a node. A node with more drives calls AwaitFirstRaise before it
// registers its drives, so that the cluster's first placement groups can use all of them.
//
// It returns without waiting if the cluster already has placement groups, or if a member holds the upgrade or does
// not support version 7.
func (ra *Raiser) AwaitFirstRaise(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstRaiseTimeout)
	defer cancel()
	for {
		if t, _ := ra.cfg.Registry.LocalTopology(); len(t.Groups) > 0 || ra.cfg.Registry.Knows(metadata.Version7) {
			return
		}
		if slices.ContainsFunc(ra.survey(ctx).Members, func(m admin.UpgradeMember) bool { return m.Holds || m.Knows > 0 && m.Knows < metadata.Version7 }) {
			return
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return
		}
	}
}
