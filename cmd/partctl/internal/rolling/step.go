package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// step takes the next step, or describes what that waits for.
func (r *run) step(ctx context.Context) (waits []string, _ error) {
	c, err := r.look(ctx)
	if errors.Is(err, admin.ErrUnauthorized) { // it was accepted before, and a starting node may not have its token yet
		err = fmt.Errorf("%w: %w; if you have changed admin_token, press Ctrl-C and continue with the new one", admin.ErrNotReady, err)
	}
	if err == nil && r.DryRun { // at the first look, a node that had just failed may still have counted as alive
		err = r.refusal(c)
	}
	if waits = c.waits(); err != nil || len(waits) > 0 {
		r.unwell = time.Now()
		return waits, err
	}
	if c.uncounted { // it does not make the cluster unwell, because a busy one may never count several times in a row
		return []string{"a count of the chunks that need healing"}, nil
	}
	if err := r.recordRestarts(c); err != nil || time.Since(r.unwell) < steadyTime {
		return nil, err
	}
	waits, err = r.act(ctx, c)
	if errors.Is(err, admin.ErrMargin) {
		if r.unsafe++; r.unsafe < unsafeTries {
			return nil, nil
		}
		return nil, fmt.Errorf("%w; %s", err, overrideAdvice)
	}
	return waits, err
}

// recordRestarts takes the nodes that are back off the list. The cluster must be well.
func (r *run) recordRestarts(c cluster) error {
	for _, n := range r.listPending(c) {
		if n.Incarnation == r.pending[n.ID].Incarnation {
			continue
		}
		if want, known := r.programs[n.ID]; known && want.Release != n.release {
			if !n.HasTurn && n.release == r.pending[n.ID].release { // it has only reopened
				r.pending[n.ID] = n
				continue
			}
			return fmt.Errorf("node %s came back with %s instead of %s; check what is installed there", n.name(), n.release, want.Release)
		}
		delete(r.pending, n.ID)
		r.result.Restarted = append(r.result.Restarted, n.Name)
		r.progressed, r.unwell, r.unsafe = time.Now(), time.Now(), 0
		if n.heal.Left > 0 {
			r.say(`Node %s is back, and runs %s. It could not heal some chunks; see "partctl health".`, n.name(), n.release)
		} else {
			r.say("Node %s is back and healed, and runs %s.", n.name(), n.release)
		}
	}
	return nil
}

// listPending returns the nodes that are left, in order, and updates the result.
func (r *run) listPending(c cluster) (left []node) {
	r.result.Left, r.result.Held = []string{}, c.held
	for _, n := range c.nodes {
		if _, pending := r.pending[n.ID]; pending {
			left = append(left, n)
			r.result.Left = append(r.result.Left, n.Name)
		}
	}
	return left
}

// act makes one change to a cluster that is well.
func (r *run) act(ctx context.Context, c cluster) (waits []string, _ error) {
	left := r.listPending(c)
	turn := slices.IndexFunc(c.nodes, func(n node) bool { return n.HasTurn })
	switch {
	case turn >= 0 && r.DryRun: // the checks would count that node as stopped
		r.programs = map[layout.NodeID]admin.InstalledProgram{}
		_, err := r.checkPrograms(ctx, c)
		r.listPending(c)
		return nil, err
	case turn >= 0:
		return nil, r.endTurn(ctx, c.nodes[turn])
	case r.programs == nil:
		return nil, r.prepare(ctx, c)
	case len(left) == 0:
		return nil, r.finish(ctx, c)
	}
	if err := r.checkHold(c, left[0]); err != nil {
		return nil, err
	}
	return nil, r.restart(ctx, left[0], len(c.nodes))
}

// finish checks the programs again, because a node that reopens within its process looks restarted, but keeps its settings.
func (r *run) finish(ctx context.Context, c cluster) error {
	_, err := r.checkPrograms(ctx, c)
	left := r.listPending(c)
	if len(left) == 0 {
		r.result.Done, r.result.Releases = err == nil, c.releases()
		return err
	}
	if r.repeats++; r.repeats > maxRepeats {
		return fmt.Errorf("the program or settings of node %s keep changing; when that has ended, run the command again", left[0].name())
	}
	for _, n := range left {
		r.say("Node %s does not run its current program or settings yet.", n.name())
	}
	r.programs = nil // another release needs its preparations
	return err
}

func (r *run) endTurn(ctx context.Context, n node) error {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	_, err := admin.FinishRestart.Call(ctx, r.client, n.ID)
	return err
}

func (r *run) restart(ctx context.Context, n node, total int) error {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	_, err := admin.RestartNode.Call(ctx, r.client, admin.RestartRequest{
		Node: n.ID, Incarnation: int64(n.Incarnation), Release: r.programs[n.ID].Release,
		Through: int64(r.through), AllowDowntime: r.AllowDowntime,
	})
	if err == nil {
		r.progressed = time.Now()
		r.say("Restarting node %s (%d of %d).", n.name(), total-len(r.result.Left)+1, total)
	}
	return err
}

func (r *run) checkStop(ctx context.Context, n node) error {
	if r.AllowDowntime {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	verdict, err := r.client.JudgeStop(ctx, []layout.NodeID{n.ID})
	if err != nil || len(verdict.Problems) == 0 {
		return err
	}
	kind := admin.ErrMargin
	if verdict.Unchecked {
		kind = admin.ErrNotReady
	}
	return fmt.Errorf("%w: node %s: %s", kind, n.name(), strings.Join(verdict.Problems, "; "))
}
