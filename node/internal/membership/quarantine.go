package membership

import "context"

// A node is quarantined if its copy of the registry has diverged from the other nodes' copies, so that each side
// has changes that the other lacks. The node still serves its chunks, but neither changes its copy nor serves
// requests from it.
//
// That copy may be the only one that has some acknowledged writes. Only an operator can therefore end the
// quarantine, while the node is stopped. There are two ways:
//
//   - To keep this copy, run "partctl registry recover" on this node and "partctl registry adopt" on the others.
//   - To discard this copy, run "partctl registry discard" on this node.
//
// If the node is restarted without either, it detects the divergence again.

// quarantine marks the node as quarantined for the given reason, and reports this to the other nodes until ctx
// ends.
func (a *Agent) quarantine(ctx context.Context, why error) error {
	text := why.Error()
	a.quarantined.Store(&text)
	a.cfg.Logger.Error("this node's registry has diverged from the other nodes; the node is quarantined until you choose which copy to keep",
		"err", why, "see", "registry_split in the health code reference")
	a.announceDiverged(ctx)
	return context.Cause(ctx)
}

// Quarantined returns the reason why the node is quarantined, or "" if it is not.
func (a *Agent) Quarantined() string {
	if why := a.quarantined.Load(); why != nil {
		return *why
	}
	return ""
}

// awaitResync handles a stale copy of the registry, which lacks changes that this node had acknowledged. It asks
// the cluster to add the node again with a higher generation, the number that identifies a node's copy. Once the
// cluster agrees, it no longer relies on the stale copy. awaitResync then returns why, which makes the node
// discard the copy and resync (see rejoin.go). It returns nil if ctx ends first.
//
// The copy is left untouched until the cluster agrees, because an operator may need it to recover the cluster.
func (mb *Member) awaitResync(ctx context.Context, why error) error {
	mb.cfg.Logger.Error("this node's registry is a stale copy; the node is quarantined until it can resync from the other nodes", "err", why)
	if !mb.joinAs(ctx, mb.registry.NextGeneration(), func(accepted bool) bool { return accepted }) {
		return nil
	}
	return why
}
