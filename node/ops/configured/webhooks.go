package configured

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/target"
)

// applyWebhooks makes the registry match the webhooks in the node's settings. The registry stores each webhook as
// a target, a named destination for event notifications. applyWebhooks creates or updates a target for each of
// Config.Webhooks, and removes the targets named in Config.RemovedWebhooks.
//
// It does not contact the webhook endpoints. It retries while the registry is starting. Other errors are only
// logged, so that they do not prevent the node from serving clients.
func (ap *Applier) applyWebhooks(ctx context.Context) {
	apply := func(name string, change func() error) {
		for stopped := ctx.Err(); stopped == nil; stopped = tick.Sleep(ctx, calls.StartRetry) {
			topology, _ := ap.cfg.Registry.LocalTopology()
			if err := change(); !ap.registryIsStarting(err, topology) {
				if err != nil && ctx.Err() == nil {
					ap.cfg.Logger.Error("cannot apply a configured webhook", "target", name, "err", err)
				}
				return
			}
		}
	}
	for _, w := range ap.cfg.Webhooks {
		apply(w.Name, func() error { return ap.ensureWebhook(ctx, w) })
	}
	for _, name := range ap.cfg.RemovedWebhooks {
		apply(name, func() error { return ap.removeWebhook(ctx, name) })
	}
}

// ensureWebhook creates or updates the target for w. If an operator has added a target with the same name, that
// target is left unchanged.
func (ap *Applier) ensureWebhook(ctx context.Context, w target.Webhook) error {
	created, err := ap.cfg.Targets.EnsureWebhook(ctx, w)
	switch {
	case errors.Is(err, target.ErrHandMade):
		ap.cfg.Logger.Warn(`a configured webhook is ignored, because a target that was made by hand has its name; to use the configured one, run "partctl target remove" and restart`, "target", w.Name)
		return nil
	case created && ap.cfg.WebhookCreated != nil:
		return ap.cfg.WebhookCreated(w.Name)
	}
	return err
}

// removeWebhook removes the named target, even if buckets still use it. It keeps the target if it cannot have been
// created from the settings (see target.LooksConfigured), because an operator must then have added it by hand.
func (ap *Applier) removeWebhook(ctx context.Context, name string) error {
	t, err := ap.cfg.Registry.Target(ctx, name)
	if errors.Is(err, metadata.ErrTargetNotFound) || err == nil && !target.LooksConfigured(t) {
		return nil
	}
	removed, err := ap.cfg.Manager.RemoveTarget(ctx, name, true)
	switch {
	case err != nil:
	case len(removed.UsedBy) > 0:
		ap.cfg.Logger.Warn("removed a webhook that is no longer configured; events wait until it returns or you remove the buckets' rules", "target", name, "buckets", removed.UsedBy)
	default:
		ap.cfg.Logger.Info("removed a webhook that is no longer configured", "target", name)
	}
	return err
}
