// Package holds decides when background work must not delete anything, even garbage. Such a period is called a
// hold. Every worker that deletes asks the node's Gate. There are three kinds of planned hold on chunks:
//
//   - The restore hold begins when the registry (the metadata store) is restored from a backup, because a newer
//     backup may reference chunks that the restored registry does not. It lasts until an operator releases it.
//   - An operator can pause garbage collection, usually while an external backup is copying the drives.
//   - A backup hold lasts while "partctl backup create" is backing up the node or its cluster; see cluster.go.
//
// The first two are recorded in node.json, the node's identity file, and not in the registry. Each node therefore
// protects its own drives, whatever the cluster version is and whichever node is the leader.
//
// A restore also starts the version hold, which is stored in the registry and concerns object versions instead of
// chunks. It prevents the deletion of versions in buckets with S3 Object Lock.
//
// The Gate refuses under these conditions. An error never counts as the absence of a hold.
//
//	Condition                                      MayFree   MayExpire
//	restore hold on this node                      refuses   refuses
//	restore hold on another node; version hold               refuses
//	pause; backup                                  refuses
//	failed audit; no second copy of the registry   refuses
//	diverged metadata                              refuses   refuses
//	unreadable registry; no majority of voters     refuses   refuses
package holds

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// Holds tracks the holds of one node. It is safe for concurrent use.
type Holds struct {
	Backups nodebackup.Holds // one hold for each running backup of this node or its cluster

	dir *membership.Dir
	now func() time.Time
	// the end of the pause by the monotonic clock; nil if none was set since the node started
	pauseEnd atomic.Pointer[time.Time]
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
	switch {
	case h.dir.Identity().RestoreHold:
		return errRestoreHold
	case !h.PausedUntil().IsZero():
		return errGCPaused
	case h.Backups.Active():
		return h.backingUp()
	}
	return nil
}

// PausedUntil returns the end of the pause by this node's clock, or zero if there is no pause. Setting the clock
// forward does not end a pause that began while the node was running.
func (h *Holds) PausedUntil() time.Time {
	now := h.now()
	if saved := h.dir.Identity().GCPausedUntil; saved.IsZero() || now.Before(saved) {
		return saved
	}
	if end := h.pauseEnd.Load(); end != nil && time.Until(*end) > 0 {
		return now.Add(time.Until(*end)).UTC()
	}
	return time.Time{}
}

// Change is a request to change a node's holds. If Release is true, it ends the restore hold. Otherwise it pauses
// garbage collection for the duration Pause, or ends the pause if Pause is zero.
type Change struct {
	Release bool          `json:"release,omitempty"`
	Pause   time.Duration `json:"pause,omitempty"`
}

// Timeout is how long a caller waits for one node to report or change its holds. A change includes an fsync of
// node.json.
const Timeout = 4 * time.Second

// Handle serves the calls.Hold request, which an operator's command sends to every node. It applies change and
// records the result in node.json.
func (h *Holds) Handle(_ context.Context, _ layout.NodeID, change Change) (struct{}, error) {
	err := h.dir.Update(func(id *datadir.Identity) {
		switch {
		case change.Release:
			id.RestoreHold = false
		case change.Pause > 0:
			h.pauseEnd.Store(new(time.Now().Add(change.Pause)))
			id.GCPausedUntil = h.now().Add(change.Pause).UTC()
		default:
			id.GCPausedUntil = time.Time{}
		}
	})
	return struct{}{}, err
}

// HoldVersions starts the version hold on a node that was recovered from its mirror, which is a copy of the data
// directory on another drive. A restore from a backup writes that hold directly into the registry's files while
// the node is stopped. A recovery from the mirror cannot do that, so the node calls HoldVersions at startup.
// HoldVersions also calls pauseFeeds, and retries while the registry is unavailable.
//
// It does nothing unless this node has a restore hold and is the only Raft voter. Only a sole voter has a mirror,
// so no other node can have been recovered from one. Starting the hold from any other node could also undo an
// operator's release: a node that was offline during the release still has its restore hold, and would start the
// version hold again.
func (h *Holds) HoldVersions(ctx context.Context, registry *metadata.Raft) error {
	self := h.dir.Identity().Node
	soleVoter := func() bool {
		servers := registry.Status().Servers
		return len(servers) > 0 && !metadata.Voting(servers, nil).HasOtherVoter(self)
	}
	for h.dir.Identity().RestoreHold && soleVoter() {
		err := registry.HoldVersions(ctx)
		if err == nil {
			err = h.pauseFeeds(ctx, registry)
		}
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
