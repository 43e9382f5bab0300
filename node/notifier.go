package node

import "github.com/partstore/partstore/node/feed"

func (n *Node) newNotifier() feed.Notifier { return nil }
