// Package restart is the nodes' side of "partctl cluster restart". See DESIGN.md.
//
// A node stops only while it has the turn, and the registry gives the turn to one node at a time.
package restart

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/peer/calls"
)

// Config holds the dependencies of a Restarter.
type Config struct {
	Registry     *metadata.Raft
	Calls        *calls.Client
	Planner      *plan.Planner
	Program      *installed.Program // nil if the node has no process of its own
	Listening    func() []string    // the addresses that the node has bound
	PeerSecurity func() string      // see installed.Report
	DrainTimeout time.Duration
	Now          func() time.Time
	Ready        func(context.Context) error
	Begin        func() // begins the restart, and returns at once
}

// Restarter restarts this node, and passes requests on to the others. It is safe for concurrent use.
type Restarter struct {
	Config

	acting     sync.Mutex // held by HandleRestart
	restarting atomic.Bool
	through    atomic.Int64 // see admin.RestartProgress
}

// returnTime is how long a node that has stopped stays in maintenance.
const returnTime = 15 * time.Minute

func hasTurn(m metadata.Member, now time.Time) bool {
	return m.InMaintenance(now) && m.Restarts
}

func (r *Restarter) check(ctx context.Context) (program admin.InstalledProgram, _ error) {
	if r.Program == nil {
		return program, fmt.Errorf(`%w: it runs inside another program, such as "partd dev"; restart that instead`, admin.ErrRefused)
	}
	report, err := r.Program.Check(ctx, r.Listening())
	if err != nil {
		return program, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	if report.Node != r.Calls.Self {
		return program, fmt.Errorf("%w: data_dir no longer names this node's directory; correct the setting", admin.ErrRefused)
	}
	if t, _ := r.Registry.LocalTopology(); len(t.Members) > 1 && report.PeerSecurity != r.PeerSecurity() {
		return program, fmt.Errorf("%w: peer_tls or cluster_secret has changed, so the node could not rejoin; "+
			"undo that, or stop all nodes and then start them", admin.ErrRefused)
	}
	differs := report.Release != version.String() || report.Knows != int(metadata.Known)
	return admin.InstalledProgram{Release: report.Release, Differs: differs, Changed: differs || r.Program.Changed()}, nil
}

func (r *Restarter) restart(ctx context.Context, q admin.RestartRequest) error {
	program, err := r.check(ctx)
	if err != nil {
		return err
	}
	if program.Release != q.Release {
		return fmt.Errorf("%w: the installed release is now %s instead of %q", admin.ErrRefused, program.Release, q.Release)
	}
	if err := r.Registry.Require(metadata.Version9); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	if err := r.mayStop(ctx, q); err != nil {
		return err
	}
	r.restarting.Store(true) // first, so that nobody who sees the turn takes this node for one that is back
	if err := r.takeTurn(ctx); err != nil {
		r.restarting.Store(false)
		return err
	}
	r.Begin()
	return nil
}

func (r *Restarter) mayStop(ctx context.Context, q admin.RestartRequest) error {
	verdict, err := r.Planner.JudgeStop(ctx, []layout.NodeID{r.Calls.Self})
	if err != nil {
		return err
	}
	t, err := r.Registry.Topology(ctx)
	if err != nil {
		return err
	}
	for _, m := range t.Members {
		if m.InMaintenance(r.Now()) {
			return fmt.Errorf("%w: %s is in maintenance", metadata.ErrMembersChanged, m.Name)
		}
		if m.ID == r.Calls.Self && int64(m.Incarnation) != q.Incarnation {
			return fmt.Errorf("%w: it has already restarted", metadata.ErrMembersChanged)
		}
	}
	if len(verdict.Problems) > 0 && !q.AllowDowntime {
		return fmt.Errorf("%w: %s", admin.ErrMargin, strings.Join(verdict.Problems, "; "))
	}
	return nil
}

// takeTurn names no other nodes as stopped, so the registry refuses it if any other node is in maintenance.
func (r *Restarter) takeTurn(ctx context.Context) error {
	now := r.Now().UTC().Truncate(time.Microsecond) // as the registry stores it
	length := min(r.DrainTimeout+returnTime, metadata.MaxMaintenance)
	return r.Registry.SetMaintenance(ctx, metadata.Maintenance{Node: r.Calls.Self, Now: now, Until: now.Add(length), Restart: true})
}

func (r *Restarter) endTurn(ctx context.Context) error {
	self, err := r.member(ctx, r.Calls.Self)
	if err != nil || !hasTurn(self, r.Now()) {
		return err
	}
	return r.Registry.SetMaintenance(ctx, metadata.Maintenance{Node: self.ID, Now: r.Now()})
}

func (r *Restarter) member(ctx context.Context, node layout.NodeID) (metadata.Member, error) {
	t, err := r.Registry.Topology(ctx)
	if err != nil {
		return metadata.Member{}, err
	}
	for _, m := range t.Members {
		if m.ID == node {
			return m, nil
		}
	}
	return metadata.Member{}, fmt.Errorf("%w: node %s", admin.ErrNotFound, node)
}

var errRestarting = errors.New("it is finishing its requests")
