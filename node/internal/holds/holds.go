// Package holds decides when a node must not free any chunk: after a restore, during a pause of
// garbage collection, and during a backup of the node.
package holds

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/membership"
)

// A node frees no chunk after a restore, because a newer backup may reference it, and during a
// pause, because a backup is copying it. Both are recorded in node.json and not in the registry:
// each node protects its own drives, whatever the registry's version is and whichever node leads.
// The registry has a hold of its own after a restore, which keeps the versions in lock buckets.
// Lifecycle rules and max_upload_age delete nothing during either hold.

// Holds are the holds of one node. They are safe for concurrent use.
type Holds struct {
	Backups nodebackup.Holds // of the node backups that are running

	dir *membership.Dir
	now func() time.Time
}

// New returns the holds that are recorded in a data directory.
func New(dir *membership.Dir, now func() time.Time) *Holds { return &Holds{dir: dir, now: now} }

var (
	errRestoreHold = errors.New(`no chunk is freed after a restore until you run "partctl registry release"`)
	errGCPaused    = errors.New(`garbage collection is paused; "partctl gc resume" ends the pause`)
	errBackingUp   = errors.New(`no chunk is freed while "partctl backup create" is running`)
)

// Reason returns why this node frees no chunk, or nil.
func (h *Holds) Reason() error {
	switch id := h.dir.Identity(); {
	case id.RestoreHold:
		return errRestoreHold
	case h.now().Before(id.GCPausedUntil):
		return errGCPaused
	case h.Backups.Active():
		return errBackingUp
	}
	return nil
}

// Active is Reason for node/repair.
func (h *Holds) Active() bool { return h.Reason() != nil }

// Change ends the hold after a restore, or else sets the pause.
type Change struct {
	Release bool          `json:"release,omitempty"`
	Pause   time.Duration `json:"pause,omitempty"`
}

// Timeout limits the wait for one node, which syncs a file.
const Timeout = 4 * time.Second

func (h *Holds) Handle(_ context.Context, _ layout.NodeID, change Change) (struct{}, error) {
	err := h.dir.Update(func(id *datadir.Identity) {
		switch {
		case change.Release:
			id.RestoreHold = false
		case change.Pause > 0:
			id.GCPausedUntil = h.now().Add(change.Pause).UTC()
		default:
			id.GCPausedUntil = time.Time{}
		}
	})
	return struct{}{}, err
}

// HoldVersions starts the registry's hold after a recovery from the mirror, which unlike a restore
// cannot change the rows offline. Only a sole voter has a mirror. Other nodes must not start the
// hold: one that missed the release would bring it back.
func (h *Holds) HoldVersions(ctx context.Context, registry *metadata.Raft) error {
	self := h.dir.Identity().Node
	otherVoter := func(s metadata.Server) bool { return s.Voter && s.Node != self }
	soleVoter := func() bool {
		servers := registry.Status().Servers
		return len(servers) > 0 && !slices.ContainsFunc(servers, otherVoter)
	}
	for h.dir.Identity().RestoreHold && soleVoter() {
		err := errors.Join(registry.HoldVersions(ctx), h.pauseFeeds(ctx, registry))
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return err
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// pauseFeeds pauses the change feeds once after a recovery from the mirror, so that a restart does
// not undo "partctl feed resume".
func (h *Holds) pauseFeeds(ctx context.Context, registry *metadata.Raft) error {
	if !h.dir.Identity().PauseFeeds {
		return nil
	}
	if err := registry.PauseFeeds(ctx); err != nil {
		return err
	}
	return h.dir.Update(func(id *datadir.Identity) { id.PauseFeeds = false })
}

// VersionsHeld reports whether the registry's hold is in effect. It outlasts the holds of the
// nodes if a release failed halfway, or if those nodes were replaced.
func VersionsHeld(registry *metadata.Raft) bool {
	held, err := registry.VersionsHeld()
	return err == nil && held
}
