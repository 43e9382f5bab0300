package drives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/repair"
)

// unfencer lifts the fence of one drive; see "Lifting a fence" in DESIGN.md.
type unfencer struct {
	*Manager
	id    layout.DriveID
	dir   string
	fence error // why the drive is fenced
}

func (u unfencer) run(ctx context.Context) {
	log := u.cfg.Logger.With("store", u.id, "dir", u.dir)
	log.Info("verifying a fenced drive")
	switch err := u.lift(ctx); {
	case err == nil:
		log.Info("lifted the fence of a drive")
		u.markIn(ctx)
		u.report(func(p *admin.Unfence) { p.Step = admin.UnfenceDone })
	case ctx.Err() != nil:
		log.Info("stopped verifying a drive; it stays fenced")
		u.report(func(p *admin.Unfence) { *p = admin.Unfence{} })
	default:
		log.Error("drive still fails and stays fenced; replace the drive", "err", err)
		u.report(func(p *admin.Unfence) { p.Step, p.Failure = admin.UnfenceFailed, err.Error() })
	}
}

func (u unfencer) report(change func(*admin.Unfence)) { u.unfencing.update(u.id, change) }

func (u unfencer) lift(ctx context.Context) error {
	d, err := u.openFenced(ctx)
	if err != nil {
		return err
	}
	damaged, err := u.verify(ctx, d)
	if err != nil {
		return fmt.Errorf("verification: %w", err)
	}
	if d, err = u.reopenFenced(ctx, d, u.fence); err != nil {
		return err
	}
	if err := u.heal(ctx, d, damaged); err != nil {
		return err
	}
	if err := d.RemoveFence(); err != nil {
		return err
	}
	d.formerFence.Store(nil)
	u.open.Registry.PlaceMirror()
	tick.Wake(u.changed)
	return nil
}

// openFenced makes sure that the drive has its marker file, and opens the drive if it was closed.
func (u unfencer) openFenced(ctx context.Context) (*Drive, error) {
	release, err := u.awaitClaim(ctx, u.dir)
	if err != nil {
		return nil, err
	}
	defer release()
	cfg := u.drivesConfig(u.cfg.Dir.Identity())
	found := cfg.Identify(u.dir)
	if found.Err != nil && !errors.Is(found.Err, fs.ErrNotExist) {
		return nil, found.Err
	}
	if found.ID != u.id {
		return nil, fmt.Errorf("%s %w", u.dir, chunkstore.ErrMissing)
	}
	if err := chunkstore.RenewFence(cmp.Or[vfs.FS](u.cfg.FS, vfs.OS{}), u.dir, u.fence); err != nil {
		return nil, fmt.Errorf("test write: %w", err)
	}
	if d, open := u.Get(u.id); open {
		return d, nil
	}
	if found = cfg.Open(found); found.Err != nil {
		return nil, found.Err
	}
	d := u.newDrive(found)
	return d, u.insertDrive(d)
}

// verify reads all chunks from the drive itself, and returns the damaged ones.
func (u unfencer) verify(ctx context.Context, d *Drive) ([]layout.ChunkID, error) {
	if err := d.DropCache(ctx); err != nil {
		return nil, err
	}
	began := time.Now()
	return repair.VerifyDrive(ctx, d.Disk, func(verified, total int64) {
		u.report(func(p *admin.Unfence) {
			p.VerifiedBytes, p.TotalBytes = verified, total
			p.SecondsLeft = time.Since(began).Seconds() * float64(total-verified) / float64(max(verified, 1))
		})
	})
}

// heal tests the reopened drive with a chunk, and heals it. A chunk that cannot be rebuilt is not an error: the cause
// is on the other drives, and a fence would not bring the chunk back.
func (u unfencer) heal(ctx context.Context, d *Drive, damaged []layout.ChunkID) error {
	u.report(func(p *admin.Unfence) { p.Step, p.DamagedChunks = admin.UnfenceHealing, len(damaged) })
	attempt, err := u.open.Attempts.Next()
	if err != nil {
		return err
	}
	if err := object.TrialWrite(chunkstore.ForHealing(ctx), d, attempt); err != nil && !errors.Is(err, chunkstore.ErrFull) {
		return fmt.Errorf("test write: %w", err)
	}
	for {
		healed, err := d.Workers().Healer.HealDrive(ctx, damaged)
		u.report(func(p *admin.Unfence) { p.UnhealedChunks = healed.Left })
		if !errors.Is(err, metadata.ErrUnavailable) || tick.Sleep(ctx, checkInterval) != nil {
			return err
		}
	}
}

// markIn undoes an operator's earlier decision to take the drive out of service. The leader undoes its own.
func (u unfencer) markIn(ctx context.Context) {
	for {
		t, _ := u.open.Registry.LocalTopology()
		now, req := t.DriveState(u.id), u.unfencing.get(u.id).request
		if now.State == metadata.DriveIn || now.Auto && now.State == metadata.DriveOut || req.overruled(t) {
			return
		}
		err := u.open.Registry.SetDriveState(ctx, metadata.DriveState{Drive: u.id, State: metadata.DriveIn, Version: now.Version, Reason: req.Reason})
		if err == nil {
			return
		}
		temporary := errors.Is(err, metadata.ErrUnavailable) || errors.Is(err, metadata.ErrDriveStateChanged)
		if !temporary || tick.Sleep(ctx, checkInterval) != nil {
			u.cfg.Logger.Warn("cannot mark a verified drive in; run partctl drive in again", "store", u.id, "err", err)
			return
		}
	}
}
