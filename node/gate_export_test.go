package node

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/background"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
)

// Deleters holds the components of a node that delete data or prevent it.
type Deleters struct {
	Dir   *membership.Dir
	Holds *holds.Cluster
	Gate  *holds.Gate
	Work  *background.Work
	Drive *drives.Drive
}

// Deleters returns those components, with the node's first drive.
func (n *Node) Deleters() Deleters {
	c := n.core.Load()
	return Deleters{Dir: n.dir, Holds: c.clusterHolds, Gate: c.gate, Work: c.background, Drive: n.drives.List()[0]}
}

// LifecycleAt returns a worker with the node's holds that acts as if the node were the leader at the given time.
func (n *Node) LifecycleAt(at time.Time) *object.Lifecycle {
	own := n.core.Load().lifecycle
	return &object.Lifecycle{
		Registry: own.Registry, Settings: own.Settings, Held: own.Held, Now: own.Now, Logger: own.Logger,
		Leads: func() bool { return true }, Agree: func(context.Context) (time.Time, error) { return at, nil },
	}
}

// FailServices makes the given services fail for other nodes, and all other services work.
func (n *Node) FailServices(names ...string) {
	services := n.core.Load().runningServices()
	for _, name := range names {
		services[name] = func(context.Context, layout.NodeID, []byte) ([]byte, error) { return nil, errors.New("injected fault") }
	}
	n.services.Set(services)
}

// HearOfDivergence delivers a member's report of diverged metadata. Unless current is true, the report is about a
// copy of the registry that the member no longer has.
func (n *Node) HearOfDivergence(ctx context.Context, current bool) error {
	member := n.core.Load().registry.Status().Servers[0]
	if !current {
		member.Generation++
	}
	notice, err := json.Marshal(map[string]any{"generation": member.Generation})
	if err == nil {
		_, err = n.startingServices()[calls.Diverged](ctx, member.Node, notice)
	}
	return err
}
