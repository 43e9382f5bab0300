package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
)

// Register records this start of the node in the registry, after which the node can accept uploads. A new node
// without a configured name is named after its host (see nodename.go). If another node already uses that name,
// Register saves a unique name and returns ErrRenamed, which makes the node restart.
func (mb *Member) Register(ctx context.Context) error {
	known := func(t metadata.Topology) bool {
		return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == mb.cfg.Dir.self })
	}
	if t, _ := mb.registry.LocalTopology(); !mb.formation.hostNamed || known(t) {
		return mb.takeIncarnation(ctx)
	}
	switch t, err := mb.awaitTopology(ctx); {
	case err != nil:
		return err
	case known(t): // the node has registered before; LocalTopology above missed it because the local registry was behind
		return mb.takeIncarnation(ctx)
	case nameTaken(t, mb.formation.name, mb.cfg.Dir.self):
		return mb.formation.rename()
	}
	if err := mb.takeIncarnation(ctx); err != nil {
		return err
	}
	t, err := mb.awaitTopology(ctx)
	if err == nil && nameTaken(t, mb.formation.name, mb.cfg.Dir.self) {
		return mb.formation.rename()
	}
	return err
}

// takeIncarnation records this start of the node and its drives in the registry, and obtains a new incarnation: a
// number that makes the IDs of this process's upload attempts unique. The node cannot coordinate a PUT until then.
// takeIncarnation retries for as long as the registry is unavailable.
func (mb *Member) takeIncarnation(ctx context.Context) error {
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: mb.cfg.Dir.self, Name: mb.formation.name, Zone: mb.cfg.Zone}
	for {
		// This linearizable read waits until the local registry has caught up. A node therefore has a current copy
		// of the registry before its drives are registered.
		_, err := mb.registry.Members(ctx)
		if err == nil && start.Stores == nil { // list the drives only once, because a retry must send the same request
			start.Stores, err = mb.drives(ctx)
		}
		var inc layout.Incarnation
		if err == nil {
			inc, err = mb.registry.StartNode(ctx, start)
		}
		if err == nil {
			mb.registered.CompareAndSwap(0, uint32(inc))
			mb.attempts.Begin(inc)
			mb.cfg.Logger.Info("node registered", "incarnation", inc)
			return nil
		}
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return fmt.Errorf("register node: %w", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return context.Cause(ctx)
		}
	}
}

// awaitTopology returns the cluster's nodes and drives from a linearizable read. It retries while the registry is
// unavailable.
func (mb *Member) awaitTopology(ctx context.Context) (metadata.Topology, error) {
	for {
		t, err := mb.registry.Topology(ctx)
		if err == nil {
			return t, nil
		}
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return t, fmt.Errorf("check the node name: %w", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return t, context.Cause(ctx)
		}
	}
}
