package groups

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tunable"
)

// RetireOld runs until ctx ends. After a change of the erasure coding scheme, the placement groups of the old
// scheme remain until all their parts have been re-encoded or deleted. RetireOld periodically retires the groups
// that have become empty in this way. It acts only while this node is the leader, and only if no node has reported
// that the copies of the registry have diverged.
//
// While old groups exist, each check may scan all part records. After a scan that retires nothing, RetireOld
// therefore pauses for a multiple of the time that the scan took. This limits scans to 5% of the time, or to about
// 1% if a scan takes many seconds.
func (k *Keeper) RetireOld(ctx context.Context) error {
	next := time.Now()
	return tunable.EveryWhileLeading(ctx, k.cfg.Registry.Leads, k.cfg.GCInterval, nil, func(ctx context.Context) {
		began := time.Now()
		if !k.cfg.Registry.Leads() || k.cfg.Member.Diverged() != nil || began.Before(next) {
			return
		}
		if ended, err := k.cfg.Registry.EndGroups(ctx); err != nil && ctx.Err() == nil {
			k.cfg.Logger.Warn("cannot retire old placement groups; will retry", "err", err)
			return // skip the pause, because the elapsed time may have been spent waiting for the registry, not scanning
		} else if ended > 0 {
			k.cfg.Logger.Info("retired old placement groups", "groups", ended)
			// skip the pause, because the elapsed time includes Raft commits, which may have waited for an
			// election
			return
		}
		took := time.Since(began)
		next = time.Now().Add(max(20*took, 100*(took-time.Second)))
	})
}
