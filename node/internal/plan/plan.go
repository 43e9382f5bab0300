// Package plan decides whether it is safe to stop nodes, change the state of a drive or change the
// erasure coding scheme. It applies such a change only if it is safe, or if the operator overrides
// the refusal (safety rule 9).
package plan

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Planner serves these admin operations on one node. All fields are required.
type Planner struct {
	Self     layout.NodeID
	Registry *metadata.Raft
	GCGrace  time.Duration

	Now     func() time.Time
	View    func() *layout.View
	Nodes   func(context.Context) []admin.Node
	Members func(context.Context) (admin.MemberList, []admin.Node, error) // also returns what Nodes does

	// Seconds estimates how long nodes take to move bytes, if each step keeps that many drives busy.
	Seconds func(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, drives int) int64
	// Speed is how fast each of so many nodes rebuilds and copies chunks.
	Speed func(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed

	// Unresponsive tests the given drives, and returns those that do not respond.
	Unresponsive func(context.Context, []layout.StoreID) []layout.StoreID
}
