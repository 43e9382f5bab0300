package node

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/carry"
)

// newCarriers returns the pool through which this node hands large parts of replication and migration to other nodes.
func (c *core) newCarriers() *carry.Pool {
	return &carry.Pool{
		Others: c.otherCarriers,
		Stores: c.targets.Source,
		Logger: c.log.With("component", "carry"),
		Call: func(ctx context.Context, to layout.NodeID, p carry.Poll) (carry.Report, error) {
			return calls.Ask[carry.Report](ctx, c.calls, to, peer.ServiceCarry, p)
		},
	}
}

// otherCarriers returns the other online nodes that have drives. A node that only votes may be small and far away.
func (c *core) otherCarriers() (nodes []carry.Node) {
	hasDrives := map[layout.NodeID]bool{}
	for _, drive := range c.view.Current().Drives {
		hasDrives[drive.Node] = true
	}
	for _, m := range c.gossip.Members() {
		if m.ID != c.id && hasDrives[m.ID] {
			nodes = append(nodes, carry.Node{ID: m.ID, Name: m.Name})
		}
	}
	return nodes
}

// newCarrier returns the component that transfers the parts that the leader hands to this node.
func (c *core) newCarrier() *carry.Carrier {
	handlers := c.migrator.Handlers()
	handlers[carry.KindSend] = carry.SendHandler(c.objects)
	return &carry.Carrier{Handlers: handlers, Stores: c.targets.Source, Memory: c.memory}
}
