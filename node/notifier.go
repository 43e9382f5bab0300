package node

import (
	"cmp"
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/qingstor"
)

// openNotifications needs the registry and the targets.
func (n *Node) openNotifications() {
	n.notifications = notify.New(notify.Config{
		Registry: n.registry, Targets: n.targets, Zone: cmp.Or(n.cfg.QingStorZone, qingstor.DefaultZone), Recheck: 10 * n.cfg.FeedInterval,
	})
}

// removeStoredURLs cleans the notification rules of earlier releases, once in each run of a leader.
func (n *Node) removeStoredURLs(ctx context.Context) error {
	done := false
	return every(ctx, 10*n.cfg.FeedInterval, func() error {
		if !done && n.Leading() && n.registry.Knows(metadata.Version8) {
			err := notify.RemoveStoredURLs(ctx, n.registry)
			if done = err == nil; !done {
				n.log.Debug("cannot remove the URLs from notification rules", "err", err)
			}
		}
		return nil
	})
}

func (n *Node) newNotifier() feed.Notifier { return n.notifications }
