package holds

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// Registry is the part of metadata.Raft that a Gate reads.
type Registry interface {
	Topology(context.Context) (metadata.Topology, error)
	VersionsHeld() (bool, error)
	Freeable(context.Context) error
}

// GateConfig holds the dependencies of a Gate. All fields are required.
type GateConfig struct {
	Registry Registry
	// Diverged returns an error while this node knows of diverged metadata.
	Diverged func() error
	// Nodes returns the nodes that may have a restore hold, including all voters.
	Nodes func() []admin.NodeRef
	// AskRestore asks another node whether it has a restore hold.
	AskRestore func(context.Context, layout.NodeID) (bool, error)
}

// Gate decides whether background work may delete anything now; the package comment lists the conditions. Whether a
// particular chunk or object should be deleted is for the caller to prove. A Gate is safe for concurrent use.
type Gate struct {
	holds *Cluster
	cfg   GateConfig

	freeable, released recentCheck

	freeing, expiring refusal
	refused           chan struct{} // wakes Run
}

// NewGate returns the Gate of the node whose holds are c.
func NewGate(c *Cluster, cfg GateConfig) *Gate {
	return &Gate{holds: c, cfg: cfg, refused: make(chan struct{}, 1)}
}

// MayFree returns nil if this node may delete garbage, orphans and the old copies of moved chunks. Call it right
// before deleting.
//
// It makes no linearizable read, because each caller's proof is one. A node whose registry lags because its drive is
// full can therefore still free space.
func (g *Gate) MayFree(ctx context.Context) error {
	return g.note(&g.freeing, g.checkFreeing(ctx))
}

func (g *Gate) checkFreeing(ctx context.Context) error {
	if err := g.knownHold(); err != nil {
		return err
	}
	if err := g.freeable.run(ctx, g.cfg.Registry.Freeable); err != nil {
		return err
	}
	if err := g.holds.Confirm(); err != nil { // the last step that waits, because its result expires
		return err
	}
	return g.knownHold()
}

// KeepsChunks reports whether MayFree refuses.
func (g *Gate) KeepsChunks() bool { return g.MayFree(g.holds.cfg.Lifetime()) != nil }

// KnownHold returns a hold on chunks that this node knows of without any I/O, or that one of the given nodes has
// reported. It is for status, and for skipping work early: nil is no permission to delete.
func (g *Gate) KnownHold(nodes []admin.Node) error {
	if err := g.knownHold(); err != nil {
		return g.note(&g.freeing, err)
	}
	for _, node := range nodes {
		switch {
		case node.RestoreHold:
			return fmt.Errorf("on node %s, %w", node.Name, errRestoreHold)
		case !node.GCPausedUntil.IsZero():
			return fmt.Errorf("on node %s, %w", node.Name, errGCPaused)
		}
	}
	return nil
}

func (g *Gate) knownHold() error {
	if err := g.cfg.Diverged(); err != nil {
		return err
	}
	return g.holds.Reason()
}

// MayExpire returns nil if this node may apply lifecycle rules, and abort old or idle uploads. Call it before each
// command that deletes.
func (g *Gate) MayExpire(ctx context.Context) error {
	return g.note(&g.expiring, g.checkExpiring(ctx))
}

func (g *Gate) checkExpiring(ctx context.Context) error {
	if g.holds.dir.Identity().RestoreHold {
		return errRestoreHold
	}
	if err := g.released.run(ctx, g.checkReleased); err != nil {
		return err
	}
	return g.cfg.Diverged()
}

// CheckNotRestoring returns nil if the cluster is confirmed to have neither a restore hold nor diverged metadata.
func (g *Gate) CheckNotRestoring(ctx context.Context) error { return g.checkExpiring(ctx) }

// KeepsObjects reports whether MayExpire refuses.
func (g *Gate) KeepsObjects(ctx context.Context) bool { return g.MayExpire(ctx) != nil }

// IsPlanned reports whether a Gate refused because of a restore, a pause or a backup, and not because of a fault.
func IsPlanned(err error) bool {
	return errors.Is(err, errRestoreHold) || errors.Is(err, errGCPaused) || errors.Is(err, errBackingUp)
}

// HandleBackups serves calls.BackupHolds. A request without leases comes from a node that is about to free chunks.
// That node may have restarted and forgotten that the metadata has diverged, so a voter that knows does not count
// toward its majority.
func (g *Gate) HandleBackups(ctx context.Context, from layout.NodeID, leases []nodebackup.Lease) ([]nodebackup.Lease, error) {
	if err := g.cfg.Diverged(); err != nil && len(leases) == 0 {
		return nil, err
	}
	return g.holds.HandleBackups(ctx, from, leases)
}
