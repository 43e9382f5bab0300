// Package upgrade raises the cluster version once every member supports the next one, and lets an
// operator hold it so that a downgrade stays possible.
package upgrade

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/status"
	"github.com/partstore/partstore/node/internal/view"
)

// Config is what a Raiser needs.
type Config struct {
	Registry *metadata.Raft
	Member   *membership.Member
	Status   *status.Cluster
	View     *view.Tracker
	Gossip   *cluster.Cluster
	Logger   *slog.Logger
}

// Raiser raises and holds the cluster version. It is safe for concurrent use.
type Raiser struct{ cfg Config }

// NewRaiser returns a Raiser.
func NewRaiser(cfg Config) *Raiser { return &Raiser{cfg} }

// raiseInterval is how often the leader looks whether every member knows a later
// version of the cluster.
const raiseInterval = 2 * time.Second

// Run raises the version of the cluster while this node leads, as soon as
// every member knows the next one.
func (ra *Raiser) Run(ctx context.Context) error {
	return tick.EveryWhileLeading(ctx, ra.cfg.Registry.Leads, raiseInterval, nil, func(ctx context.Context) { ra.RaiseNow(ctx) })
}

// RaiseNow raises the version of the cluster if this node leads and every member knows the
// next one. It reports whether another try may succeed soon: the members have changed, or one
// that is online was too slow.
func (ra *Raiser) RaiseNow(ctx context.Context) (again bool) {
	if ra.cfg.Registry.Knows(metadata.Known) {
		return false
	}
	if !ra.cfg.Registry.Leads() {
		return true
	}
	u := ra.survey(ctx)
	waits, slow := u.Waits, slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool { return m.Knows == 0 })
	if next := min(u.Common(), metadata.Known); next > u.Version && !u.Held() {
		if err := ra.cfg.Registry.RaiseVersion(ctx, next); err != nil {
			waits, slow, again = err.Error(), true, errors.Is(err, metadata.ErrMembersChanged)
		}
	}
	if waits != "" {
		ra.cfg.Logger.Info("the cluster version is not raised yet", "version", u.Version, "reason", waits)
	}
	return again || slow && !slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool {
		_, online := ra.cfg.Gossip.Member(m.ID)
		return !online
	})
}

// survey asks every member which version it knows.
func (ra *Raiser) survey(ctx context.Context) admin.Upgrade {
	u := admin.Upgrade{Version: ra.cfg.Registry.Version()}
	u.Members = fanout.Map(ra.cfg.Registry.Status().Servers, func(server metadata.Server) admin.UpgradeMember {
		m := admin.UpgradeMember{NodeRef: ra.cfg.View.Ref(server.Node)}
		if s := ra.cfg.Status.Try(ctx, server.Node); s != nil {
			// Programs of the first version do not say what they know.
			m.Program, m.Knows, m.Pledged, m.Holds = s.Version, max(metadata.Version1, s.Knows), max(metadata.Version1, s.Pledged), s.Holds
		}
		return m
	})
	slices.SortFunc(u.Members, func(a, b admin.UpgradeMember) int { return strings.Compare(a.Name, b.Name) })
	u.Assess()
	return u
}

// firstRaiseTimeout bounds how long a node of a new cluster waits for version 7. The wait only
// runs out if another node stays offline. Initializing 64 drives can take that node minutes.
const firstRaiseTimeout = 10 * time.Minute

// AwaitFirstRaise waits until a new cluster, which begins at version 1, has reached version 7.
// Its first placement groups then use all drives. It does not wait for a member that runs an
// earlier release or holds the upgrade.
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
