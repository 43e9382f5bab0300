package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
)

// A registry that is found damaged is given up, unless the node is the only voter (see
// rebuild.go). The node goes on with an empty one of its next generation, which the others
// fill. No operator is asked:
//
//  1. node.json names the next generation, and why
//  2. registry/ becomes registry-quarantined-<generation>, for a look
//  3. an empty registry/ is formatted
//  4. node.json says that it is there
//  5. it is opened, and the node asks to be let in, as a new one would
//  6. once it has caught up, node.json forgets the reason, and of the
//     directories that were moved aside only the newest stays
//
// A crash may come after any of them: before 1 the damage is found again, and
// from there on each step shows whether it was done. The first step alone
// decides, so a generation that was given up is never opened again.
//
// A fault of the disk is no damage, and does not give a copy up: what fails on
// one disk may fail on all at once, and a majority that gave up its copies would
// be the end of the registry. See awaitDisk.

// discardRegistry decides that the registry of this generation is not opened
// again. The registry is out of service, and the node ends.
func (a *Agent) discardRegistry(registry *metadata.Raft, reason error) error {
	f := a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.id.Made() {
		return nil // there is none yet
	}
	next := f.id.CurrentGeneration() + 1
	if registry != nil {
		next = max(next, registry.NextGeneration())
	}
	err := f.set(func(id *datadir.Identity) { id.Generation, id.Damage, id.Unusable = next, reason.Error(), "" })
	if err != nil {
		return fmt.Errorf("discard registry: %w", err)
	}
	a.cfg.Logger.Error("discarded this node's copy of the registry; it will resync from the other nodes",
		"err", reason, "generation", f.id.Generation)
	return nil
}

// EndsGeneration reports whether what ended a registry ends its generation.
func EndsGeneration(err error) bool {
	return errors.Is(err, metadata.ErrDamaged) || errors.Is(err, metadata.ErrEarlierCopy)
}

// makeRegistry makes sure that a node that was started before still has its
// registry, and makes an empty one, durably, for a new node or a new generation.
// First is the store in the data directory if the node is new.
func (a *Agent) makeRegistry(cfg metadata.Config, first layout.StoreID) error {
	f := a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.id.Made() {
		return nil
	}
	if err := datadir.MoveRegistryAside(a.cfg.Dir.cfg.Path, f.id.CurrentGeneration()); err != nil {
		return fmt.Errorf("quarantine registry: %w", err)
	}
	if err := metadata.Format(cfg); err != nil {
		return err
	}
	return f.set(func(id *datadir.Identity) {
		if id.Registry = id.CurrentGeneration(); id.Store.IsZero() {
			id.Store = first
		}
	})
}

// finishRejoin waits until a registry that took the place of a damaged one has
// all there is, and then lets go of what is left of earlier ones.
func (mb *Member) finishRejoin(ctx context.Context) error {
	if mb.cfg.Dir.Identity().Damage == "" {
		return nil
	}
	for {
		if _, err := mb.registry.Topology(ctx); err == nil { // it is there once the node has caught up
			break
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return nil
		}
	}
	if err := mb.cfg.Dir.Update(func(id *datadir.Identity) { id.Damage = "" }); err != nil {
		return err
	}
	mb.cfg.Logger.Info("registry resync is complete", "generation", mb.cfg.Dir.Identity().CurrentGeneration())
	return datadir.SweepQuarantined(mb.cfg.Dir.cfg.Path)
}

// The pause before a node that gave up its registry starts again: short, as it
// happens once in the life of a drive, and longer if it happens again at once.
const (
	RejoinPause    = 100 * time.Millisecond
	MaxRejoinPause = time.Minute
	// MaxFaultPause replaces MaxRejoinPause after a fault that an operator may repair at any time.
	MaxFaultPause = 2 * time.Second
)
