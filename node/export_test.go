package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// NextAttempt returns a new attempt ID of this node.
func (n *Node) NextAttempt() (layout.AttemptID, error) { return n.core.Load().attempts.Next() }

// QueuedGarbage returns the length of the garbage queue.
func (n *Node) QueuedGarbage() (int64, error) { return n.core.Load().registry.GarbageCount() }

// LifecycleHeld asks what the lifecycle worker asks before each pass.
func (n *Node) LifecycleHeld(ctx context.Context) bool { return n.core.Load().lifecycle.Held(ctx) }

// PassLifecycleAt applies the lifecycle rules as the node would at a later time.
func (n *Node) PassLifecycleAt(ctx context.Context, at time.Time) (object.LifecycleStatus, error) {
	w := &object.Lifecycle{
		Registry: n.core.Load().registry, Settings: documents{}, Leads: func() bool { return true }, Now: time.Now, Pace: lifecyclePace,
		Awaited: n.core.Load().lifecycle.Awaited,
		Agree:   func(context.Context) (time.Time, error) { return at, nil },
	}
	err := w.Pass(ctx)
	return w.Status(), err
}

// RegistryForClients is the registry as the client APIs use it.
func (n *Node) RegistryForClients() *metadata.Raft { return n.core.Load().forClients().Raft }

// CommitForClient checks a part before and after propose, as for a client's upload.
func (n *Node) CommitForClient(ctx context.Context, upload layout.UploadID, p metadata.Part, propose func() error) error {
	return n.core.Load().forClients().CommitContent(ctx, metadata.Content{ID: upload, Part: p}, propose)
}

// SurvivesAfterCensus takes a census and returns what the groups survive, and what status reports.
func (n *Node) SurvivesAfterCensus(ctx context.Context) (groups, reported layout.Level, err error) {
	c := n.core.Load()
	err = c.census.TakeNow(ctx)
	view := c.view.Current()
	return view.Survives(), c.census.Survives(view), err
}
