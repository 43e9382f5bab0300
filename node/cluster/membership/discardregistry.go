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
	"github.com/partstore/partstore/node/peer/calls"
)

// A node automatically discards its copy of the registry if the copy is damaged, or is stale (it lacks changes
// that the node had acknowledged). The only voter of a cluster does not do so; see rebuild.go. After the discard,
// the node rejoins the cluster with an empty copy, and resyncs from the other nodes. Each copy is identified by a
// number, its generation. The steps are:
//
//   1. Record the next generation and the reason for the discard in node.json, the node's identity file.
//   2. Rename registry/ to registry-quarantined-<generation>, so that an operator can inspect it.
//   3. Create an empty registry/.
//   4. Record in node.json that the new registry exists.
//   5. Open the new registry and ask to join, like a new node.
//   6. After catching up, clear the reason in node.json, and delete all but the newest registry-quarantined
//      directory.
//
// The node can crash at any point. After a crash before step 1, it detects the damage again. After a later crash,
// the files show which steps are complete. Step 1 is the commit point, so a discarded generation is never opened
// again.
//
// An I/O error from the disk does not count as damage, and the node keeps its copy (see awaitDisk). The same fault
// could hit all nodes at once, and the registry would be lost if a majority discarded their copies.

// discardRegistry performs step 1, after which the current copy is never opened again. It is called while the node
// shuts down. The argument registry is nil if the registry was never opened.
func (a *Agent) discardRegistry(registry *metadata.Raft, reason error) error {
	f := a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.id.Made() {
		return nil // the current generation's registry has not been created yet, so there is nothing to discard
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

// EndsGeneration reports whether err means that the node's copy of the registry is damaged or stale, and cannot be
// used again as it is.
func EndsGeneration(err error) bool {
	return errors.Is(err, metadata.ErrDamaged) || errors.Is(err, metadata.ErrEarlierCopy)
}

// makeRegistry durably creates an empty registry for a new node or a new generation (steps 2 to 4). It does
// nothing if node.json says that the registry was already created, so a registry that has gone missing is never
// silently replaced. firstDrive is the ID of the drive inside the data directory. If the node is new, makeRegistry
// records that ID in node.json. A new node that was created from a backup keeps the registry that it has.
func (a *Agent) makeRegistry(cfg metadata.Config, firstDrive layout.DriveID) error {
	f := a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.id.Made() {
		return nil
	}
	if restored := f.id.FromBackup && f.id.CurrentGeneration() == 1; !restored {
		if err := datadir.MoveRegistryAside(a.cfg.Dir.cfg.Path, f.id.CurrentGeneration()); err != nil {
			return fmt.Errorf("quarantine registry: %w", err)
		}
		if err := metadata.Format(cfg); err != nil {
			return err
		}
	}
	return f.set(func(id *datadir.Identity) {
		id.FromBackup = false
		if id.Registry = id.CurrentGeneration(); id.Drive.IsZero() {
			id.Drive = firstDrive
		}
	})
}

// finishRejoin performs step 6 if the node has discarded a registry. It returns nil if ctx ends before the new
// registry has caught up.
func (mb *Member) finishRejoin(ctx context.Context) error {
	if mb.cfg.Dir.Identity().Damage == "" {
		return nil
	}
	for {
		if _, err := mb.registry.Topology(ctx); err == nil { // a linearizable read succeeds only after catching up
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

// These constants limit the pause before a node restarts within its process after a failure, such as a discarded
// registry. The first pause is the short RejoinPause, because such a failure rarely repeats. The pause doubles
// with each consecutive failure, up to MaxRejoinPause.
const (
	RejoinPause    = 100 * time.Millisecond
	MaxRejoinPause = time.Minute
	// MaxFaultPause replaces MaxRejoinPause as the limit after a fault that an operator may fix at any moment,
	// such as a disk error.
	MaxFaultPause = 2 * time.Second
)
