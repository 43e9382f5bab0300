package object

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/schedule"
)

// abortOldUploads aborts the uploads in all buckets that have been open for longer than the maximum age.
func (p *lifecyclePass) abortOldUploads(ctx context.Context) error {
	p.abortingOld.Lock()
	defer p.abortingOld.Unlock()
	setting := p.LiveMaxAge.Or(p.MaxAge)
	maxAge := setting.Get()
	if maxAge == 0 {
		return nil
	}
	return p.abortInAllBuckets(ctx, abortRule{
		due:     func(u *metadata.Upload) bool { return reached(u.Created.Add(maxAge), p.now) },
		confirm: func(ctx context.Context) error { return setting.Confirm(ctx, maxAge) },
	})
}

// followMaxAge aborts old uploads between the passes: as soon as LiveMaxAge changes, and regularly if it is so short that
// passes are too rare. Unless it changes, nothing is aborted before the first pass, which leaves time to correct the clock.
func (w *Lifecycle) followMaxAge(ctx context.Context, untilFirstPass time.Duration) {
	changed := false
	w.LiveMaxAge.Follow(ctx, func(ctx context.Context, maxAge time.Duration) {
		interval := max(maxAge/4, time.Second)
		short := interval < lifecycleInterval
		pause, pending := untilFirstPass+interval, changed
		if changed {
			pause = 0
		}
		changed = true
		for maxAge > 0 && (pending || short) && tick.Sleep(ctx, pause) == nil {
			pause, pending = interval, !w.checkUploadAges(ctx)
			if pending {
				pause = min(interval, schedule.StartDelay)
			}
		}
	})
}

// checkUploadAges aborts the old uploads if this node may do so, and reports whether it has checked all uploads.
func (w *Lifecycle) checkUploadAges(ctx context.Context) bool {
	if !w.Leads() || w.isHeld(ctx) {
		return false
	}
	ctx = metadata.WithOrigin(ctx, metadata.Origin{Cause: metadata.CauseLifecycle})
	p := w.newPass(0)
	var err error
	if p.now, err = p.Agree(ctx); err == nil {
		err = p.abortOldUploads(ctx)
	}
	if err != nil && ctx.Err() == nil && !endsPass(err) {
		w.Logger.WarnContext(ctx, "cannot abort old uploads; will retry", "err", err)
	}
	return err == nil
}
