package node

import (
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/replica"
	"github.com/partstore/partstore/node/replicate"
)

func (n *Node) newSyncer() feed.Syncer {
	return &replicate.Syncer{Registry: n.registry, Objects: n.objects, Targets: n.targets, Replicas: &replica.Sender{Objects: n.objects}}
}

func (n *Node) replicationSettings() *replicate.Settings {
	return &replicate.Settings{Registry: n.registry, Targets: n.targets}
}

func (n *Node) replicationProgress() *replicate.Progress {
	return &replicate.Progress{Registry: n.registry}
}
