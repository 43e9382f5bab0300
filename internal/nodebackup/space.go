package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// freeDelay is how long a chunk store may take to notice that space was freed.
const freeDelay = 200 * time.Millisecond

func isFull(err error) bool {
	return errors.Is(err, chunkstore.ErrFull) || errors.Is(err, errNodeSpace) || vfs.IsFull(err)
}

// reserve is the free space that chunks leave. On a drive of their own it is for the manifest and for
// deletes, and keeps a write from failing in its sync, which would fence the chunk store.
func (d *Dir) reserve() int64 {
	space, _ := vfs.OS{}.Space(d.path) // the chunk store reports that error
	if d.to.SharedWith != "" {
		return 2*layout.FixedReserve(space.Capacity) + layout.HealReserve(space.Capacity)
	}
	return min(max(4<<20, space.Capacity/100), 256<<20)
}

// onDrive estimates the space that a chunk takes with its checksums and label.
func onDrive(size int64) int64 { return (size + size/100 + 512 + 4095) &^ 4095 }

// missingBytes returns the space for the chunks that the new backup has yet to copy.
func (b *creation) missingBytes(ctx context.Context) (bytes int64, err error) {
	if !b.hasRegistry {
		return 0, nil
	}
	err = b.scan(ctx, b.manifest, metadata.BackupVisitor{Part: func(_ layout.UploadID, l layout.Layout, g layout.Group) error {
		for _, c := range b.manifest.chunksOf(l, g) {
			if _, found := b.chunks.Size(c.id); !found && l.IsDurable(int(c.id.Index)) {
				bytes += onDrive(c.size)
			}
		}
		return nil
	}})
	return bytes, err
}

// shortage returns how much space the new backup lacks. On a file system of the node, it must also
// leave as much as it takes, up to 10% of the drive.
func (b *creation) shortage(ctx context.Context) (int64, error) {
	needed, err := b.missingBytes(ctx)
	if err != nil || needed == 0 {
		return 0, err
	}
	space, err := vfs.OS{}.Space(b.path)
	if b.to.SharedWith != "" {
		needed += min(needed, space.Capacity/10)
	}
	return needed + b.reserve() - space.Free, err
}

// checkSharedSpace refuses a backup that would fill a file system of the node. On any other, the
// copy is tried, because the file system may compress it.
func (b *creation) checkSharedSpace(ctx context.Context) error {
	if b.to.SharedWith == "" {
		return nil
	}
	if short, err := b.shortage(ctx); err != nil || short <= 0 {
		return err
	}
	return b.to.errShared()
}

// withSpace runs step, and repeats it after each way to free space for as long as the drive is full.
func (b *creation) withSpace(ctx context.Context, step func() error) error {
	err := step()
	for _, free := range []func() error{
		func() error { return b.deleteLeftovers(ctx, true) },
		func() error { return b.pruneEarly(ctx, b.marker.Keep) },
		func() error { return b.pruneEarly(ctx, max(1, b.marker.Keep-1)) },
	} {
		if !isFull(err) {
			break
		}
		if failed := free(); failed != nil && !isDamage(failed) { // pruneEarly deletes damaged backups
			return errors.Join(err, failed)
		}
		if err := tick.Sleep(ctx, freeDelay); err != nil {
			return err
		}
		err = step()
	}
	return err
}

// deleteLeftovers deletes what failed runs left. With forNew, it keeps what the new backup can use.
func (b *creation) deleteLeftovers(ctx context.Context, forNew bool) error {
	all, err := b.survey(ctx)
	if err != nil {
		return err
	}
	return b.sweep(ctx, all, forNew)
}

// pruneEarly deletes the backups beyond keep, and damaged ones, before the new one exists. That one may
// still fail, so a backup that was just verified always stays. A backup within the directory's
// limit is deleted only if the new one then fits.
func (b *creation) pruneEarly(ctx context.Context, keep int) error {
	all, err := b.survey(ctx)
	if err != nil {
		return err
	}
	old := all.beyond(max(0, min(keep, len(all.usable))))
	if len(all.usable) == 0 || len(old) == 0 {
		return nil
	}
	best, err := b.best(ctx, all.usable)
	if err != nil {
		return err
	}
	if old = slices.DeleteFunc(old, func(n int) bool { return n == best }); len(old) == 0 {
		return nil
	}
	if keep < b.marker.Keep {
		if fits, err := b.fitsWithout(ctx, all.without(old)); err != nil || !fits {
			return err
		}
	}
	if err := b.remove(old); err != nil {
		return err
	}
	return b.sweep(ctx, all.without(old), true)
}

// best returns the newest backup that has lost nothing since it was made, or else the one that has lost least.
func (b *creation) best(ctx context.Context, backups []*Manifest) (number int, _ error) {
	least := 0
	for _, m := range slices.Backward(backups) {
		damage, err := b.Verify(ctx, m, b.Progress)
		if err != nil {
			return 0, err
		}
		if lost := damage.LostParts - m.LostParts; number == 0 || lost < least {
			number, least = m.Number, lost
		}
		if least <= 0 {
			break
		}
	}
	return number, nil
}

// fitsWithout reports whether the new backup fits if only the given ones stay.
func (b *creation) fitsWithout(ctx context.Context, rest inventory) (bool, error) {
	short, err := b.shortage(ctx)
	if err != nil {
		return false, err
	}
	unneeded, err := b.unneededChunks(ctx, b.withNew(rest.usable))
	for _, id := range unneeded {
		size, _ := b.chunks.Size(id)
		short -= onDrive(size)
	}
	for _, path := range b.unneededFiles(b.withNew(rest.usable)) {
		short -= fileSize(path)
	}
	return short <= 0, err
}

// giveUp deletes what a backup that does not fit has copied, and explains err.
func (b *creation) giveUp(ctx context.Context, err error) error {
	short, _ := b.shortage(ctx) // it only adds detail
	if b.to.SharedWith != "" {
		err = b.to.errShared()
	} else {
		advice := "free some space or use a larger drive"
		if numbers, _ := b.Numbers(); len(numbers) > 1 {
			advice = "free some space, or keep fewer backups with --keep"
		}
		if short > 0 {
			advice = fmt.Sprintf("it lacks about %d MiB, so %s", short>>20+1, advice)
		}
		err = fmt.Errorf("%s is full, and needs space for the kept backups and the new data; %s: %w", b.path, advice, err)
	}
	if failed := b.deleteLeftovers(ctx, false); failed != nil {
		return fmt.Errorf("%w. What this run copied was not deleted: %w", err, failed)
	}
	return err
}
