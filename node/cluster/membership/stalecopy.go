package membership

import "context"

// awaitResync handles a stale copy of the registry, which lacks changes that this node had acknowledged. The
// argument `why` is the error that reported the stale copy.
//
// awaitResync asks the cluster to add the node again with a higher generation, the number that identifies a node's
// copy. Once the cluster has agreed, the cluster no longer relies on the stale copy. awaitResync then returns the
// error `why`, which makes the node discard the copy and resync (see discardregistry.go). It returns nil if ctx ends first.
//
// The copy is left untouched until the cluster agrees, because an operator may need the copy to recover the
// cluster.
func (mb *Member) awaitResync(ctx context.Context, why error) error {
	mb.cfg.Logger.Error("this node's registry is a stale copy; the node is quarantined until it can resync from the other nodes", "err", why)
	if !mb.joinAs(ctx, mb.registry.NextGeneration(), func(accepted bool) bool { return accepted }) {
		return nil
	}
	return why
}
