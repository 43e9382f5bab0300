package node

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/target"
)

// provideWebhooks applies Config.Webhooks and Config.RemovedWebhooks. It contacts no receiver. A
// target that the registry refuses is logged, and does not keep clients from being served.
func (n *Node) provideWebhooks(ctx context.Context) {
	apply := func(name string, change func() error) {
		for stopped := ctx.Err(); stopped == nil; stopped = tick.Sleep(ctx, startRetry) {
			topology, _ := n.registry.LocalTopology()
			if err := change(); !n.registryIsStarting(err, topology) {
				if err != nil && ctx.Err() == nil {
					n.log.Error("cannot apply a configured webhook", "target", name, "err", err)
				}
				return
			}
		}
	}
	for _, w := range n.cfg.Webhooks {
		apply(w.Name, func() error { return n.ensureWebhook(ctx, w) })
	}
	for _, name := range n.cfg.RemovedWebhooks {
		apply(name, func() error { return n.removeWebhook(ctx, name) })
	}
}

func (n *Node) ensureWebhook(ctx context.Context, w target.Webhook) error {
	created, err := n.targets.EnsureWebhook(ctx, w)
	switch {
	case errors.Is(err, target.ErrHandMade):
		n.log.Warn(`a configured webhook is ignored, because a target that was made by hand has its name; to use the configured one, run "partctl target remove" and restart`, "target", w.Name)
		return nil
	case created && n.cfg.WebhookCreated != nil:
		return n.cfg.WebhookCreated(w.Name)
	}
	return err
}

func (n *Node) removeWebhook(ctx context.Context, name string) error {
	t, err := n.registry.Target(ctx, name)
	if errors.Is(err, metadata.ErrTargetNotFound) || err == nil && !target.LooksConfigured(t) {
		return nil
	}
	removed, err := n.manager.RemoveTarget(ctx, name, true)
	switch {
	case err != nil:
	case len(removed.UsedBy) > 0:
		n.log.Warn("removed a webhook that is no longer configured; events wait until it returns or you remove the buckets' rules", "target", name, "buckets", removed.UsedBy)
	default:
		n.log.Info("removed a webhook that is no longer configured", "target", name)
	}
	return err
}
