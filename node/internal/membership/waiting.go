package membership

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
)

// AwaitRepair is called when the drives or the registry could not be opened because of err. If an
// operator or another node can remove the cause, the node stays up meanwhile, so that the admin API
// can say what to do. AwaitRepair returns the error with which the node then ends.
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

// WhyStarting returns what a node without an open registry is waiting for. It never returns nil.
func (a *Agent) WhyStarting() error {
	if err := errors.Join(a.tooOld(), a.needsRecovery()); err != nil {
		return err
	}
	a.formation.mu.Lock()
	defer a.formation.mu.Unlock()
	if text := a.formation.waits.text; text != "" && (!a.formation.id.Formed || a.formation.waits.space) {
		return fmt.Errorf("%w: %s", calls.ErrStarting, text)
	}
	return calls.ErrStarting
}

// tooOld returns an error if the node waits for a newer program.
func (a *Agent) tooOld() error {
	if why := a.outdated.Load(); why != nil {
		return fmt.Errorf("%w: upgrade this node: %s", metadata.ErrUnavailable, *why)
	}
	return nil
}

// OutOfService returns an error if the node is quarantined or waits for a newer release.
func (a *Agent) OutOfService() error {
	if why := a.Quarantined(); why != "" {
		return fmt.Errorf("node is quarantined: %s", why)
	}
	return a.tooOld()
}

// Outdated returns why the registry needs a newer release, or "".
func (a *Agent) Outdated() string {
	if why := a.outdated.Load(); why != nil {
		return *why
	}
	return ""
}

// Damage returns why the node's copy of the registry is unusable or is resyncing, or "".
func (a *Agent) Damage() string {
	if why := a.unusable.Load(); why != nil {
		return *why
	}
	return a.cfg.Dir.Identity().Damage
}

// awaitUpgrade keeps a node as it is whose program is too old for its registry: its
// stores are served, and its copy is left to the program that can read it.
func (a *Agent) awaitUpgrade(ctx context.Context, reason error) error {
	text := reason.Error()
	a.outdated.Store(&text)
	a.cfg.Logger.Error("this release is too old for the node's registry; upgrade partd on this node", "err", reason)
	<-ctx.Done()
	return context.Cause(ctx)
}

// awaitDisk returns fault once the disk takes writes again; then the copy can be
// opened anew. If something of it cannot be read, it returns ErrDamaged.
func (a *Agent) awaitDisk(ctx context.Context, fault error) error {
	unreadable := 0
	for pause := RejoinPause; ; pause = min(2*pause, MaxFaultPause) {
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
		} else if unreadable++; unreadable == maxUnreadable {
			return err
		}
	}
}

// maxUnreadable is how many times in succession a file must be unreadable on a
// disk that takes writes.
const maxUnreadable = 3
