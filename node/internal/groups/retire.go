package groups

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// RetireOld ends old groups that are empty while this node leads. If there are any, that is
// a look at parts, for which it takes 5% of its time, or about 1% if a scan takes many seconds.
func (k *Keeper) RetireOld(ctx context.Context) error {
	next := time.Now()
	return tick.EveryWhileLeading(ctx, k.cfg.Registry.Leads, k.cfg.GCInterval, nil, func(ctx context.Context) {
		began := time.Now()
		if !k.cfg.Registry.Leads() || k.cfg.Member.Diverged() != nil || began.Before(next) {
			return
		}
		if ended, err := k.cfg.Registry.EndGroups(ctx); err != nil && ctx.Err() == nil {
			k.cfg.Logger.Warn("cannot retire old placement groups; will retry", "err", err)
			return // it may have waited for the registry, which is no work to rest from
		} else if ended > 0 {
			k.cfg.Logger.Info("retired old placement groups", "groups", ended)
			return // the time includes commits, which may have waited for an election
		}
		took := time.Since(began)
		next = time.Now().Add(max(20*took, 100*(took-time.Second)))
	})
}
