package membership

import "context"

// A node is quarantined if its copy of the registry has diverged from the other nodes' copies, so that each side
// has changes that the other lacks. The node still serves its chunks, but it neither changes its copy of the
// registry nor serves requests from that copy.
//
// The diverged copy may be the only one that has some acknowledged writes. Only an operator can therefore end the
// quarantine, and must stop the node to do so. There are two ways:
//
//   - To keep this copy, run "partctl registry recover" on this node and "partctl registry adopt" on the others.
//   - To discard this copy, run "partctl registry discard" on this node.
//
// If the node is restarted without either step, it detects the divergence again.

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
