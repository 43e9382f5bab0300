package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

const (
	firstLookTime  = 5 * time.Second
	overrideAdvice = "to accept that, add --override allow-downtime"
)

// begin decides which nodes to restart.
func (r *run) begin(ctx context.Context) error {
	c, err := r.firstLook(ctx)
	if err != nil {
		return err
	}
	continues := c.through != 0 || slices.ContainsFunc(c.nodes, func(n node) bool { return n.HasTurn })
	if continues {
		r.say("Continuing an unfinished restart.")
		r.unwell = time.Now()
	}
	r.through, r.pending = c.through, map[layout.NodeID]node{}
	for _, n := range c.nodes {
		if !continues {
			r.through = max(r.through, n.Incarnation)
		}
		if n.Incarnation <= r.through {
			r.pending[n.ID] = n
		}
	}
	r.listPending(c)
	return nil
}

// firstLook tries several times, because another run may be restarting the contacted node, or changing the turn.
func (r *run) firstLook(ctx context.Context) (cluster, error) {
	for try := 1; ; try++ {
		c, err := r.look(ctx)
		if err == nil {
			err = r.refusal(c)
		}
		again := isTemporary(err) && time.Since(r.progressed) < min(r.Timeout, firstLookTime) || errors.Is(err, admin.ErrMargin) && try == 1
		if !again || tick.Sleep(ctx, pollInterval) != nil {
			return c, err
		}
		r.reconnect(ctx)
	}
}

// refusal returns the problems for which waiting makes no sense.
func (r *run) refusal(c cluster) error {
	for _, n := range c.nodes {
		if n.inOtherMaintenance() {
			return fmt.Errorf("%w: node %s is in maintenance; when that work is done, run: partctl node maintenance %[2]s --end",
				admin.ErrMargin, n.name())
		}
		if !n.alive && !n.HasTurn {
			return fmt.Errorf(`%w: node %s is offline; first follow the advice of "partctl health"`, admin.ErrMargin, n.name())
		}
	}
	if safety.StopsNeedDowntime(len(c.nodes)) && !r.AllowDowntime {
		return fmt.Errorf("%w: with one or two nodes, requests fail during a restart; %s", admin.ErrMargin, overrideAdvice)
	}
	return nil
}

// prepare checks all nodes before the first one stops, and keeps a downgrade possible.
func (r *run) prepare(ctx context.Context, c cluster) error {
	programs, err := r.checkPrograms(ctx, c)
	if err != nil {
		return err
	}
	for _, n := range r.listPending(c) {
		if err := r.checkStop(ctx, n); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if _, pending := r.pending[n.ID]; !pending && !slices.Contains(r.result.Restarted, n.Name) {
			r.say("Node %s has already restarted, and runs %s.", n.name(), n.release)
		} else if programs[n.ID].Differs {
			r.say("Node %s will change from %s to %s.", n.name(), n.release, programs[n.ID].Release)
		}
	}
	upgrades := slices.ContainsFunc(c.nodes, func(n node) bool { return programs[n.ID].Differs })
	if upgrades && r.DryRun {
		r.say("Would first back up the registry, and hold the cluster version.")
	} else if upgrades {
		if err := r.backUpAndHold(ctx); err != nil {
			return err
		}
	}
	r.programs, r.progressed = programs, time.Now()
	return nil
}

// checkPrograms also adds the nodes whose program or settings have changed since an earlier run restarted them.
func (r *run) checkPrograms(ctx context.Context, c cluster) (map[layout.NodeID]admin.InstalledProgram, error) {
	programs := map[layout.NodeID]admin.InstalledProgram{}
	for _, n := range c.nodes {
		checking, cancel := context.WithTimeout(ctx, actionTimeout)
		program, err := admin.CheckRestart.Call(checking, r.client, n.ID)
		cancel()
		if err != nil {
			return nil, err
		}
		programs[n.ID] = program
		if program.Changed {
			r.result.Restarted = slices.DeleteFunc(r.result.Restarted, func(name string) bool { return name == n.Name })
			r.pending[n.ID] = n
		}
	}
	return programs, nil
}

func (r *run) backUpAndHold(ctx context.Context) (err error) {
	if r.result.Backup == "" {
		if r.result.Backup, err = r.BackUp(ctx); err != nil {
			return err
		}
		r.say("Backed up the registry to %s.", r.result.Backup)
	}
	if err := r.client.HoldUpgrade(ctx, true); err != nil {
		return err
	}
	r.say("Holding the cluster version, so that you can downgrade.")
	return nil
}

// checkHold refuses to change the release of n once the hold of backUpAndHold has ended.
func (r *run) checkHold(c cluster, n node) error {
	switch {
	case !r.programs[n.ID].Differs || c.held:
		return nil
	case c.holdUnknown:
		return fmt.Errorf("%w: not all nodes have said whether the cluster version is held", admin.ErrNotReady)
	}
	return fmt.Errorf("the cluster version was released before node %s changed its release; run the command again to hold it and continue",
		n.name())
}
