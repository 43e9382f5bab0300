package background

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/repair"
)

// This file decides when a drive gives up the files that it cannot read. See "Unread files" in ../drives/DESIGN.md.

// unreadCheckPage is how many part records verifyHealed reads at a time.
const unreadCheckPage = 256

var errReadableAgain = errors.New("some of the files can be read again, so nothing was discarded; run partctl health in a minute")

// discardWhenHealed discards the unread data of a drive once no part needs it.
func (w *Work) discardWhenHealed(ctx context.Context, d *drives.Drive) error {
	pause := func(grace time.Duration) time.Duration { return max(grace, time.Second) }
	for d.HasUnread() && w.cfg.GCGrace.Sleep(ctx, pause) == nil {
		if d.Workers().Healer.Check() != (repair.Check{}) || d.Fenced() != nil || w.cfg.Gate.KnownHold(nil) != nil {
			continue
		}
		err := w.verifyHealed(ctx, d)
		if err == nil {
			err = w.discardUnread(ctx, d)
		}
		if err != nil && ctx.Err() == nil {
			w.cfg.Logger.Info("keeping the files of a drive that cannot be read", "store", d.ID(), "dir", d.Dir, "reason", err)
		}
	}
	return nil
}

// verifyHealed returns nil if the drive has every chunk that the registry expects on it. It reads the part records
// themselves, because the healer's counts are only hints. It works half of the time.
func (w *Work) verifyHealed(ctx context.Context, d *drives.Drive) error {
	if _, err := w.cfg.Registry.Topology(ctx); err != nil { // a linearizable read, so that no record is missed
		return err
	}
	discards := object.NewDiscardFilter(w.cfg.Registry)
	var last *metadata.OwnedPart
	for {
		began := time.Now()
		page, err := w.cfg.Registry.AllParts(last, unreadCheckPage)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, part := range page {
			if failed := w.verifyChunksOf(ctx, d, part.Layout); failed != nil {
				if garbage, err := discards.Has(part); err != nil || !garbage {
					return errors.Join(failed, err)
				}
			}
		}
		last = &page[len(page)-1]
		if err := tick.Sleep(ctx, time.Since(began)); err != nil {
			return err
		}
	}
}

// verifyChunksOf checks the chunks of a part that belong on the drive, or whose slot is still moving away from it.
func (w *Work) verifyChunksOf(ctx context.Context, d *drives.Drive, l layout.Layout) error {
	group, known := w.cfg.View.Current().GroupOf(l)
	if !known {
		return fmt.Errorf("placement group %d is unknown", l.Group)
	}
	for i, slot := range l.Slots {
		expected := group.Slots[slot] == d.ID() || slices.Contains(group.Formers(slot), d.ID())
		if !expected || !l.IsDurable(i) {
			continue
		}
		id := l.Chunk(i)
		if _, found := d.Size(id); found && !d.MayReplaceUnread(id) {
			continue
		}
		if err := repair.Verify(ctx, d, id, l.Scheme.ChunkSize(l.Size)); err != nil {
			if errors.Is(err, chunkstore.ErrCorrupt) {
				d.Workers().Healer.Doubt(id)
			}
			return err
		}
	}
	return nil
}

func (w *Work) discardUnread(ctx context.Context, d *drives.Drive) error {
	if !d.HasUnread() {
		return nil
	}
	if d.RetryUnread() {
		d.RereadSoon()
		return errReadableAgain
	}
	if err := w.cfg.Gate.MayFree(ctx); err != nil {
		return err
	}
	if err := d.DiscardUnread(); err != nil {
		return err
	}
	d.Workers().Healer.RetrySoon() // it can now tell which parts are lost
	return nil
}

// HandleDiscardUnread serves calls.DiscardUnread. It returns why it has refused, or "".
func (w *Work) HandleDiscardUnread(ctx context.Context, _ layout.NodeID, req admin.UnreadDiscard) (refusal string, _ error) {
	d, open := w.cfg.Drives.Get(req.Store)
	if !open || !d.Present() {
		return "the drive is offline", nil
	}
	if err := w.discardUnread(ctx, d); err != nil {
		return err.Error(), nil
	}
	return "", nil
}
