package node

import (
	"cmp"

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

func (n *Node) newNotifier() feed.Notifier { return n.notifications }
