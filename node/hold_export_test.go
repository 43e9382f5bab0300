package node

import "context"

// LifecycleHeld asks what the lifecycle worker asks before each pass.
func (n *Node) LifecycleHeld(ctx context.Context) bool { return n.lifecycle.Held(ctx) }
