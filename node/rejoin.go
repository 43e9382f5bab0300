package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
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

// giveUpRegistry decides that the registry of this generation is not opened
// again. The registry is out of service, and the node ends.
func (n *Node) giveUpRegistry(reason error) error {
	f := n.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.id.Made() {
		return nil // there is none yet
	}
	next := f.id.CurrentGeneration() + 1
	if n.registry != nil {
		next = max(next, n.registry.NextGeneration())
	}
	err := f.set(func(id *datadir.Identity) { id.Generation, id.Damage, id.Unusable = next, reason.Error(), "" })
	if err != nil {
		return fmt.Errorf("discard registry: %w", err)
	}
	n.log.Error("discarded this node's copy of the registry; it will resync from the other nodes",
		"err", reason, "generation", f.id.Generation)
	return nil
}

// givenUp reports whether what ended a registry ends its generation.
func givenUp(err error) bool {
	return errors.Is(err, metadata.ErrDamaged) || errors.Is(err, metadata.ErrEarlierCopy)
}

// makeRegistry makes sure that a node that was started before still has its
// registry, and makes an empty one, durably, for a new node or a new generation.
// First is the store in the data directory if the node is new.
func (n *Node) makeRegistry(cfg metadata.Config, first layout.StoreID) error {
	f := n.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.id.Made() {
		return nil
	}
	if err := datadir.MoveRegistryAside(n.cfg.DataDir, f.id.CurrentGeneration()); err != nil {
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
func (n *Node) finishRejoin(ctx context.Context) error {
	if n.formation.identity().Damage == "" {
		return nil
	}
	for {
		if _, err := n.registry.Topology(ctx); err == nil { // it is there once the node has caught up
			break
		}
		if tick.Sleep(ctx, startRetry) != nil {
			return nil
		}
	}
	if err := n.formation.update(func(id *datadir.Identity) { id.Damage = "" }); err != nil {
		return err
	}
	n.log.Info("registry resync is complete", "generation", n.formation.identity().CurrentGeneration())
	return datadir.SweepQuarantined(n.cfg.DataDir)
}

// The pause before a node that gave up its registry starts again: short, as it
// happens once in the life of a drive, and longer if it happens again at once.
const (
	rejoinPause    = 100 * time.Millisecond
	maxRejoinPause = time.Minute
	// maxFaultPause replaces maxRejoinPause after a fault that an operator may repair at any time.
	maxFaultPause = 2 * time.Second
)

// runRegistry runs the registry. After a fault of its disk, the node stays as
// it is, without a registry but with its store, until the disk is well; after an
// entry that it cannot read, until it is upgraded; with another history than
// the others, until an operator decides; and with an earlier copy, until the others
// fill another.
func (n *Node) runRegistry(ctx context.Context) error {
	err := n.registry.Run(ctx)
	if errors.Is(err, metadata.ErrNewer) {
		return n.awaitUpgrade(ctx, err)
	}
	split, earlier := errors.Is(err, metadata.ErrOtherHistory), errors.Is(err, metadata.ErrEarlierCopy)
	if !split && !earlier && !errors.Is(err, metadata.ErrDiskFault) {
		return err
	}
	if err := n.registry.Close(); err != nil {
		n.log.Warn("cannot close the failed registry", "err", err)
	}
	if split {
		return n.standAside(ctx, err)
	}
	if earlier {
		return n.awaitPlace(ctx, err)
	}
	return n.awaitDisk(ctx, err)
}

// awaitDisk returns fault once the disk takes writes again; then the copy can be
// opened anew. If something of it cannot be read, it returns ErrDamaged.
func (n *Node) awaitDisk(ctx context.Context, fault error) error {
	unreadable := 0
	for pause := rejoinPause; ; pause = min(2*pause, maxFaultPause) {
		if tick.Sleep(ctx, pause) != nil {
			return context.Cause(ctx)
		}
		err := metadata.Renew(filepath.Join(n.cfg.DataDir, datadir.RegistryDir))
		if err == nil {
			n.log.Info("the registry's drive accepts writes again")
			return fault
		}
		n.log.Error("the registry's drive is still failing; check the kernel log", "err", err)
		if !errors.Is(err, metadata.ErrDamaged) {
			unreadable = 0
		} else if unreadable++; unreadable == maxUnreadable {
			return err
		}
	}
}

// maxUnreadable is how many times in succession a file must be unreadable on a
// disk that takes writes.
const maxUnreadable = 3

// Serve runs n until ctx ends or it fails. A node that gave up a damaged
// registry, or whose disk had a fault, is opened again by reopen, until that
// succeeds, and goes on.
func Serve(ctx context.Context, n *Node, reopen func(context.Context) (*Node, error)) error {
	return serve(ctx, n.log, n.runAndClose, func(ctx context.Context) (func(context.Context) error, error) {
		n, err := reopen(ctx)
		if err != nil {
			return nil, err
		}
		return n.runAndClose, nil
	})
}

func (n *Node) runAndClose(ctx context.Context) error { return errors.Join(n.Run(ctx), n.Close()) }

func serve(ctx context.Context, log *slog.Logger, run func(context.Context) error, reopen func(context.Context) (func(context.Context) error, error)) error {
	err := run(ctx)
	for pause := rejoinPause; passes(err); pause = min(2*pause, maxRejoinPause) {
		if !givenUp(err) {
			pause = min(pause, maxFaultPause)
		}
		if !errors.Is(err, errRenamed) && !errors.Is(err, errReclaimed) {
			log.Error("restarting the node after an error", "in", pause, "err", err)
		}
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
		if run, err = reopen(ctx); err == nil {
			err = run(ctx)
		}
	}
	return err
}

// passes reports whether what ended a node that ran may pass by itself: damage
// that it gave up, a fault of the disk under any of its files, a drive that was
// mounted in the place of its directory, another address, another name, or a recovered identity.
func passes(err error) bool {
	if givenUp(err) || errors.Is(err, metadata.ErrDiskFault) || errors.Is(err, datadir.ErrCovered) || errors.Is(err, errMoved) || errors.Is(err, errRenamed) || errors.Is(err, errReclaimed) {
		return true
	}
	faults := []error{syscall.EIO, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE}
	return slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}
