package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// NextAttempt returns a new ID for an attempt to upload a part through this node.
func (n *Node) NextAttempt() (layout.AttemptID, error) { return n.core.Load().attempts.Next() }

// QueuedGarbage returns the length of the garbage queue.
func (n *Node) QueuedGarbage() (int64, error) { return n.core.Load().registry.GarbageCount() }

// LifecycleHeld reports whether lifecycle rules are suspended after a restore. The lifecycle worker makes the same
// check before each pass.
func (n *Node) LifecycleHeld(ctx context.Context) bool { return n.core.Load().lifecycle.Held(ctx) }

// PassLifecycleAt runs one pass of the lifecycle rules as if the current time were at.
func (n *Node) PassLifecycleAt(ctx context.Context, at time.Time) (object.LifecycleStatus, error) {
	w := &object.Lifecycle{
		Registry: n.core.Load().registry, Settings: settingsParser{}, Leads: func() bool { return true }, Now: time.Now, Pace: lifecyclePace,
		Awaited: n.core.Load().lifecycle.Awaited,
		Agree:   func(context.Context) (time.Time, error) { return at, nil },
	}
	err := w.Pass(ctx)
	return w.Status(), err
}

// RegistryForClients returns the node's registry (the metadata store).
func (n *Node) RegistryForClients() *metadata.Raft { return n.core.Load().forClients().Raft }

// CommitForClient calls propose in place of the command that commits part p. It runs the same redundancy checks
// before and after the call as for a client's upload.
func (n *Node) CommitForClient(ctx context.Context, upload layout.UploadID, p metadata.Part, propose func() error) error {
	staged := object.Staged{Content: metadata.Content{ID: upload, Part: p}}
	return n.core.Load().objects.CommitStaged(ctx, object.ContentDraft{}, staged, func(metadata.Content) error { return propose() })
}

// SurvivesAfterCensus counts the stored parts now, and returns two fault tolerances. groups follows from the
// placement groups alone. reported is the one in the cluster status, which also considers parts that lack chunks.
func (n *Node) SurvivesAfterCensus(ctx context.Context) (groups, reported layout.Level, err error) {
	c := n.core.Load()
	err = c.census.TakeNow(ctx)
	view := c.view.Current()
	return view.Survives(), c.census.Survives(view), err
}
