package membership

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
)

// AwaitRepair is called when the drives or the registry could not be opened because of err. If an operator or
// another node can remove the cause, AwaitRepair blocks and keeps the node running, so that the admin API can
// report what to do. It returns the error with which the node should then shut down.
//
// If the drives are open and only the registry is unusable, AwaitRepair first calls announceDrives, so that other
// nodes can still read chunks from this node.
func (a *Agent) AwaitRepair(ctx context.Context, err error, announceDrives func()) error {
	switch {
	case vfs.IsFull(err):
		return a.awaitFreeSpace(ctx, err)
	case errors.Is(err, metadata.ErrDiskFault):
		return a.awaitDisk(ctx, err)
	case errors.Is(err, metadata.ErrNewer):
		announceDrives()
		return a.awaitUpgrade(ctx, err)
	case errors.Is(err, errUnusable):
		announceDrives()
		return a.awaitRecovery(ctx, err)
	case errors.Is(err, metadata.ErrOtherHistory):
		announceDrives()
		return a.quarantine(ctx, err)
	}
	return err
}

// WhyStarting returns an error that describes what a node without an open registry is waiting for. It never
// returns nil.
func (a *Agent) WhyStarting() error {
	if err := errors.Join(a.tooOld(), a.needsRecovery()); err != nil {
		return err
	}
	a.formation.mu.Lock()
	defer a.formation.mu.Unlock()
	switch w := a.formation.waiting; {
	case w.cause != nil && !a.formation.id.Formed:
		return admin.UnformedError{Err: fmt.Errorf("%w: %w", calls.ErrStarting, w.cause)}
	case w.cause != nil && w.space:
		return fmt.Errorf("%w: %w", calls.ErrStarting, w.cause)
	}
	if a.Opening.Load() {
		return fmt.Errorf("%w: it is opening its drives and its registry", calls.ErrStarting)
	}
	return calls.ErrStarting
}

// tooOld returns an error if the node is waiting to be upgraded to a newer release.
func (a *Agent) tooOld() error {
	if why := a.outdated.Load(); why != nil {
		return fmt.Errorf("%w: upgrade this node: %s", metadata.ErrUnavailable, *why)
	}
	return nil
}

// OutOfService returns an error if the node is waiting to be upgraded, or is quarantined. A quarantined node does
// not use its copy of the registry, because that copy and the other nodes' copies each have changes that the other
// lacks.
func (a *Agent) OutOfService() error {
	if why := a.Quarantined(); why != "" {
		return fmt.Errorf("node is quarantined: %s", why)
	}
	return a.tooOld()
}

// Outdated returns the reason why the registry needs a newer release, or "" if it does not.
func (a *Agent) Outdated() string {
	if why := a.outdated.Load(); why != nil {
		return *why
	}
	return ""
}

// Damage describes what is wrong with the node's copy of the registry. If the copy is damaged and waits for an
// operator, Damage describes that damage. If the node has discarded a copy and is still resyncing, Damage returns
// the reason for the discard. In all other cases it returns "".
func (a *Agent) Damage() string {
	if why := a.unusable.Load(); why != nil {
		return *why
	}
	return a.cfg.Dir.Identity().Damage
}

// awaitUpgrade records that this release is too old for the node's registry, and blocks until ctx ends. Meanwhile
// the node serves chunks from any open drives, and leaves the registry untouched for a newer release.
func (a *Agent) awaitUpgrade(ctx context.Context, reason error) error {
	text := reason.Error()
	a.outdated.Store(&text)
	a.cfg.Logger.Error("this release is too old for the node's registry; upgrade partd on this node", "err", reason)
	<-ctx.Done()
	return context.Cause(ctx)
}

// awaitDisk is called after the registry has failed with a disk error, which is passed as `fault`. It waits until
// the registry's disk accepts writes again, and then returns `fault`, which makes the node restart within its
// process. If the disk accepts writes but a file of the registry stays unreadable, and the copy can be replaced
// without loss, awaitDisk returns an error that wraps metadata.ErrDamaged.
func (a *Agent) awaitDisk(ctx context.Context, fault error) error {
	unreadable := 0
	backoff := tick.Backoff{First: RejoinPause, Max: MaxFaultPause}
	for pause := backoff.First; ; pause = backoff.Next(pause) {
		if tick.Sleep(ctx, pause) != nil {
			return context.Cause(ctx)
		}
		err := metadata.Renew(filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir))
		if err == nil {
			a.cfg.Logger.Info("the registry's drive accepts writes again")
			return fault
		}
		a.cfg.Logger.Error("the registry's drive is still failing; check the kernel log", "err", err)
		if !errors.Is(err, metadata.ErrDamaged) {
			unreadable = 0
		} else if unreadable++; unreadable%maxUnreadable == 0 {
			if a.othersServeRegistry(ctx) {
				return err
			}
			if a.isOnlyVoter(ctx) {
				return errors.Join(err, errRebuild)
			}
		}
	}
}

// maxUnreadable is how many consecutive checks must find an unreadable file on a writable disk before awaitDisk
// tries to replace the registry. They take about ten seconds, which outlasts the reset of a drive.
const maxUnreadable = 8

// othersServeRegistry reports whether another node can make a linearizable read. While this node's registry is
// closed, that proves that the others have a quorum and every committed entry.
func (a *Agent) othersServeRegistry(ctx context.Context) bool {
	for _, other := range a.cfg.Calls.Gossip.Members() {
		if other.ID == a.cfg.Dir.self || other.Cluster != a.cfg.Dir.Cluster() {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, formationTimeout)
		_, err := calls.Ask[metadata.Members](asking, a.cfg.Calls, other.ID, peer.ServiceMembers, struct{}{})
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}
