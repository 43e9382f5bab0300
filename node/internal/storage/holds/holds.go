// Package holds decides when a node must not delete any chunk, even one that is garbage. Such a period is called a
// hold. There are three kinds of hold on chunks:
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
// While the version hold or any node's restore hold is in effect, automatic deletions stop too: lifecycle rules
// expire nothing, and uploads older than the setting max_upload_age are not aborted.
package holds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/backup/nodebackup"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/cluster/calls"
	"github.com/partstore/partstore/node/internal/cluster/membership"
)

// Holds tracks the holds of one node. It is safe for concurrent use.
type Holds struct {
	Backups nodebackup.Holds // one hold for each running backup of this node or its cluster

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

// ClusterReason is like Reason, but also covers the holds that the given nodes have reported.
func (h *Holds) ClusterReason(nodes []admin.Node) error {
	if err := h.Reason(); err != nil {
		return err
	}
	for _, node := range nodes {
		switch {
		case node.RestoreHold:
			return fmt.Errorf("on node %s, %w", node.Name, errRestoreHold)
		case h.now().Before(node.GCPausedUntil):
			return fmt.Errorf("on node %s, %w", node.Name, errGCPaused)
		}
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

// Handle serves the calls.Hold request, which an operator's command sends to every node. It applies change and
// records the result in node.json.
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

// VersionsHeld reports whether the registry's version hold is in effect. It returns false if the registry cannot
// be read.
//
// The version hold can be in effect although no node has a restore hold. That happens if an operator's release
// reached the nodes but not the registry, or if all nodes that had a restore hold have been replaced.
func VersionsHeld(registry *metadata.Raft) bool {
	held, err := registry.VersionsHeld()
	return err == nil && held
}
