// Package holds decides when a node must not delete any chunk, even one that is garbage. Such a period is called a
// hold. There are three kinds:
//
//   - After the registry (the metadata store) was restored from a backup, because a newer backup may reference
//     chunks that the restored registry does not. This hold lasts until an operator releases it.
//   - While an operator has paused garbage collection, usually because an external backup is copying the drives.
//   - While "partctl backup create" is backing up the node.
//
// The first two are recorded in node.json, the node's identity file, and not in the registry. Each node therefore
// protects its own drives, whatever the cluster version is and whichever node is the leader.
//
// After a restore, the registry has a separate hold, the version hold, which prevents the deletion of object
// versions in buckets with object lock. Lifecycle rules and the setting max_upload_age delete nothing while the
// version hold or any node's restore hold is in effect.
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

// Holds tracks the holds of one node. It is safe for concurrent use.
type Holds struct {
	Backups nodebackup.Holds // one hold for each running backup of this node

	dir *membership.Dir
	now func() time.Time
}

// New returns the Holds of the node whose data directory is dir.
func New(dir *membership.Dir, now func() time.Time) *Holds { return &Holds{dir: dir, now: now} }

var (
	errRestoreHold = errors.New(`no chunk is freed after a restore until you run "partctl registry release"`)
	errGCPaused    = errors.New(`garbage collection is paused; "partctl gc resume" ends the pause`)
	errBackingUp   = errors.New(`no chunk is freed while "partctl backup create" is running`)
)

// Reason returns an error that says why this node must not delete chunks now, or nil if there is no hold.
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

// Active reports whether any hold is in effect on this node.
func (h *Holds) Active() bool { return h.Reason() != nil }

// Change is a request to change a node's holds. If Release is true, it ends the restore hold. Otherwise it pauses
// garbage collection for the duration Pause, or ends the pause if Pause is zero.
type Change struct {
	Release bool          `json:"release,omitempty"`
	Pause   time.Duration `json:"pause,omitempty"`
}

// Timeout is how long a caller waits for one node to report or change its holds. A change includes an fsync of
// node.json.
const Timeout = 4 * time.Second

// Handle serves calls.Hold. It applies change and records the result in node.json.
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

// HoldVersions starts the version hold on a node that was recovered from its mirror, which is a copy of the data
// directory on another drive. A restore from a backup sets that hold while the registry is offline, but a recovery
// from the mirror cannot, so the node sets it at startup. HoldVersions also calls pauseFeeds, and retries while
// the registry is unavailable.
//
// It does nothing unless this node has a restore hold and is the only Raft voter, because only such a node has a
// mirror. Other nodes must not start the version hold: a node that was offline when the operator released the
// holds would start it again.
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

// pauseFeeds pauses the change feeds (notifications and replication) if a recovery from the mirror has requested
// that in node.json. It then clears the request, so that a restart does not undo "partctl feed resume".
func (h *Holds) pauseFeeds(ctx context.Context, registry *metadata.Raft) error {
	if !h.dir.Identity().PauseFeeds {
		return nil
	}
	if err := registry.PauseFeeds(ctx); err != nil {
		return err
	}
	return h.dir.Update(func(id *datadir.Identity) { id.PauseFeeds = false })
}

// VersionsHeld reports whether the registry's version hold is in effect, and returns false if the registry cannot
// be read. The version hold can outlast the restore holds of all nodes, if a release succeeded only partly or if
// those nodes were replaced.
func VersionsHeld(registry *metadata.Raft) bool {
	held, err := registry.VersionsHeld()
	return err == nil && held
}
