package node

import (
	"log/slog"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/replica"
	"github.com/partstore/partstore/node/replicate"
)

// newSyncer must not be called before the node serves clients.
func (n *Node) newSyncer() *replicate.Syncer {
	var budget hourlyQuota // a destination can cause these events at will
	return &replicate.Syncer{
		Registry: n.registry, Consumers: n.registry, Objects: n.objects, Targets: n.targets,
		Replicas: &replica.Sender{Objects: n.objects, Registry: n.forClients()},
		Event: func(kind, reason string) {
			if budget.take() {
				n.tellEventAs(slog.LevelWarn, metadata.Event{Kind: kind, Reason: reason})
			}
		},
	}
}

func (n *Node) replicationSettings() *replicate.Settings {
	return &replicate.Settings{Registry: n.registry, Targets: n.targets}
}

func (n *Node) replicationProgress() *replicate.Progress {
	return &replicate.Progress{Registry: n.registry}
}
