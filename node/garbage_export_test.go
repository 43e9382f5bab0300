package node

import "github.com/partstore/partstore/internal/layout"

// NextAttempt returns a fresh attempt ID of this node.
func (n *Node) NextAttempt() (layout.AttemptID, error) { return n.attempts.Next() }

// QueuedGarbage returns the length of the garbage queue.
func (n *Node) QueuedGarbage() (int64, error) { return n.registry.GarbageCount() }
