package node

import "github.com/partstore/partstore/node/feed"

func (n *Node) newSyncer() feed.Syncer { return nil }
