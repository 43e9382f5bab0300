package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// A node frees no chunk after a restore, because a newer backup may reference it, and during a
// pause, because a backup is copying it. Both are recorded in node.json and not in the registry:
// each node protects its own drives, whatever the registry's version is and whichever node leads.
// The registry has a hold of its own after a restore, which keeps the versions in lock buckets.
// Lifecycle rules and max_upload_age delete nothing during either hold.

var (
	errRestoreHold = errors.New(`no chunk is freed after a restore until you run "partctl registry release"`)
	errGCPaused    = errors.New(`garbage collection is paused; "partctl gc resume" ends the pause`)
	errBackingUp   = errors.New(`no chunk is freed while "partctl backup create" is running`)
)

// chunksHeld returns why this node frees no chunk, or nil.
func (n *Node) chunksHeld() error {
	switch id := n.formation.identity(); {
	case id.RestoreHold:
		return errRestoreHold
	case n.cfg.Now().Before(id.GCPausedUntil):
		return errGCPaused
	case n.backupHolds.Active():
		return errBackingUp
	}
	return nil
}

// holdsChunks is chunksHeld for node/repair.
func (n *Node) holdsChunks() bool { return n.chunksHeld() != nil }

// keptOrphan has salvage check each orphan as usual, and keeps the others too during a hold.
func (n *Node) keptOrphan(needs func(context.Context, chunkstore.Info) (bool, error)) func(context.Context, chunkstore.Info) (bool, error) {
	return func(ctx context.Context, info chunkstore.Info) (bool, error) {
		needed, err := needs(ctx, info)
		return needed || n.holdsChunks(), err
	}
}

// holdChange ends the hold after a restore, or else sets the pause.
type holdChange struct {
	Release bool          `json:"release,omitempty"`
	Pause   time.Duration `json:"pause,omitempty"`
}

func (n *Node) handleHold(_ context.Context, _ layout.NodeID, change holdChange) (struct{}, error) {
	err := n.formation.update(func(id *datadir.Identity) {
		switch {
		case change.Release:
			id.RestoreHold = false
		case change.Pause > 0:
			id.GCPausedUntil = n.cfg.Now().Add(change.Pause).UTC()
		default:
			id.GCPausedUntil = time.Time{}
		}
	})
	if err == nil && change.Release {
		for _, s := range n.ownStores() {
			s.orphans.Wake()
		}
	}
	return struct{}{}, err
}

// ReleaseRegistry implements admin.HoldService.
func (o operator) ReleaseRegistry(ctx context.Context) error {
	err := o.changeHold(ctx, holdChange{Release: true})
	if failed := o.registry.ReleaseVersions(ctx); failed != nil {
		err = errors.Join(err, fmt.Errorf("versions in buckets with object lock may still be held; repeat the command: %w", failed))
	}
	return err
}

// holdVersions starts the registry's hold after a recovery from the mirror, which unlike a restore
// cannot change the rows offline. Only a sole voter has a mirror. Other nodes must not start the
// hold: one that missed the release would bring it back.
func (n *Node) holdVersions(ctx context.Context) error {
	otherVoter := func(s metadata.Server) bool { return s.Voter && s.Node != n.id }
	soleVoter := func() bool {
		servers := n.registry.Status().Servers
		return len(servers) > 0 && !slices.ContainsFunc(servers, otherVoter)
	}
	for n.formation.identity().RestoreHold && soleVoter() {
		err := errors.Join(n.registry.HoldVersions(ctx), n.pauseFeeds(ctx))
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return err
		}
		if tick.Sleep(ctx, startRetry) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// pauseFeeds pauses the change feeds once after a recovery from the mirror, so that a restart does
// not undo "partctl feed resume".
func (n *Node) pauseFeeds(ctx context.Context) error {
	if !n.formation.identity().PauseFeeds {
		return nil
	}
	if err := n.registry.PauseFeeds(ctx); err != nil {
		return err
	}
	return n.formation.update(func(id *datadir.Identity) { id.PauseFeeds = false })
}

// versionsHeld reports whether the registry's hold is in effect. It outlasts the holds of the
// nodes if a release failed halfway, or if those nodes were replaced.
func (n *Node) versionsHeld() bool {
	if !n.isOpen() {
		return false
	}
	held, err := n.registry.VersionsHeld()
	return err == nil && held
}

// restoreHeld reports whether any node has the hold that follows a restore. The others are asked
// because a node that has joined since has no hold of its own, and may lead.
func (n *Node) restoreHeld(ctx context.Context) bool {
	if n.formation.identity().RestoreHold || n.versionsHeld() {
		return true
	}
	return slices.Contains(fanout.Map(n.everybody(), func(node admin.NodeRef) bool {
		if node.ID == n.id {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, holdTimeout)
		defer cancel()
		s, err := n.statusOf(ctx, node.ID)
		return err == nil && s.RestoreHold
	}), true)
}

// PauseGarbage implements admin.HoldService.
func (o operator) PauseGarbage(ctx context.Context, d time.Duration) error {
	return o.changeHold(ctx, holdChange{Pause: d})
}

// holdTimeout limits the wait for one node, which syncs a file.
const holdTimeout = 4 * time.Second

func (o operator) changeHold(ctx context.Context, change holdChange) (err error) {
	_, silent := question[holdChange, struct{}]{serviceHold, o.handleHold, holdTimeout}.askAll(ctx, o.Node, o.everybody(), change)
	for _, node := range silent {
		err = errors.Join(err, fmt.Errorf("%s: %s", node.Name, node.Why))
	}
	if err != nil {
		return fmt.Errorf("%w: applied on all nodes except the following; repeat the command when they are back online: %w", admin.ErrUnavailable, err)
	}
	return nil
}
