package membership

import "context"

// A node whose registry has another history than the others' stands aside: its
// stores serve, its copy of the registry stays as it is, and nobody is answered
// from it. It may be the last that knows what was acknowledged, so only an
// operator ends that, while the node is stopped: "registry recover" there and
// "registry adopt" elsewhere make its history that of all, "registry discard"
// gives it up. Started without either, the node finds the same again.

// quarantine returns once ctx ends.
func (a *Agent) quarantine(ctx context.Context, why error) error {
	text := why.Error()
	a.quarantined.Store(&text)
	a.cfg.Logger.Error("this node's registry has diverged from the other nodes; the node is quarantined until you choose which copy to keep",
		"err", why, "see", "registry_split in the health code reference")
	a.announceDiverged(ctx)
	return context.Cause(ctx)
}

// Quarantined is why the node stands aside, or "".
func (a *Agent) Quarantined() string {
	if why := a.quarantined.Load(); why != nil {
		return *why
	}
	return ""
}

// awaitResync returns why the registry is an earlier copy once the others have let the
// node in as a later generation, which they fill. Nobody counts on the copy from
// then on; until then it stays as it is, for the others may need an operator who
// recovers it.
func (mb *Member) awaitResync(ctx context.Context, why error) error {
	mb.cfg.Logger.Error("this node's registry is a stale copy; the node is quarantined until it can resync from the other nodes", "err", why)
	if !mb.joinAs(ctx, mb.registry.NextGeneration(), func(accepted bool) bool { return accepted }) {
		return nil
	}
	return why
}
