package groups

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// RetireOld periodically retires the placement groups of old erasure coding schemes once no part is stored in
// them. It acts only while this node is the leader and its metadata has not diverged from that of other nodes.
//
// While old groups exist, each check may scan all part records. After a scan that retires nothing, RetireOld
// therefore pauses, so that it spends at most 5% of the time on scans, or about 1% if a scan takes many seconds.
func (k *Keeper) RetireOld(ctx context.Context) error {
	next := time.Now()
	return tick.EveryWhileLeading(ctx, k.cfg.Registry.Leads, k.cfg.GCInterval, nil, func(ctx context.Context) {
		began := time.Now()
		if !k.cfg.Registry.Leads() || k.cfg.Member.Diverged() != nil || began.Before(next) {
			return
		}
		if ended, err := k.cfg.Registry.EndGroups(ctx); err != nil && ctx.Err() == nil {
			k.cfg.Logger.Warn("cannot retire old placement groups; will retry", "err", err)
			return // no pause, because the time may have been spent waiting for the registry
		} else if ended > 0 {
			k.cfg.Logger.Info("retired old placement groups", "groups", ended)
			return // no pause, because the time includes commits, which may have waited for an election
		}
		took := time.Since(began)
		next = time.Now().Add(max(20*took, 100*(took-time.Second)))
	})
}
