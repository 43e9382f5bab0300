package nodebackup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// inventory has the backups of a directory, oldest first.
type inventory struct {
	usable  []*Manifest
	damaged []int // their manifest or their registry
	unread  []int // an I/O error has kept those files from being checked
}

// survey reads the manifest and the registry of every backup.
func (d *Dir) survey(ctx context.Context) (all inventory, _ error) {
	numbers, err := d.Numbers()
	if err != nil {
		return all, err
	}
	for _, n := range numbers {
		m, err := d.Manifest(n)
		if err == nil {
			err = d.CheckRegistry(ctx, m)
		}
		switch {
		case err == nil:
			all.usable = append(all.usable, m)
		case isDamage(err):
			all.damaged = append(all.damaged, n)
		case isUnusable(err):
			all.unread = append(all.unread, n)
		default:
			return all, err
		}
	}
	return all, nil
}

// beyond returns the backups to delete so that keep remain: damaged ones first, and then the oldest.
// Those of lastGood stay in addition.
func (all inventory) beyond(keep int) []int {
	numbers := slices.Clone(all.damaged)
	for _, m := range all.usable {
		numbers = append(numbers, m.Number)
	}
	protected := lastGood(all.usable)
	return slices.DeleteFunc(numbers[:max(0, len(numbers)-keep)], func(n int) bool { return protected[n] })
}

func (all inventory) without(numbers []int) inventory {
	return inventory{
		slices.DeleteFunc(slices.Clone(all.usable), func(m *Manifest) bool { return slices.Contains(numbers, m.Number) }),
		slices.DeleteFunc(slices.Clone(all.damaged), func(n int) bool { return slices.Contains(numbers, n) }),
		slices.DeleteFunc(slices.Clone(all.unread), func(n int) bool { return slices.Contains(numbers, n) }),
	}
}

// prune deletes the backups beyond the number to keep, and then whatever no backup needs. It returns
// the backups that stay.
func (b *creation) prune(ctx context.Context) (inventory, error) {
	all, err := b.survey(ctx)
	if err != nil {
		return all, err
	}
	if slices.Contains(all.damaged, b.manifest.Number) {
		return all, fmt.Errorf("the new backup cannot be read again: %w", ErrDamaged)
	}
	if slices.Contains(all.unread, b.manifest.Number) {
		return all, b.checkAllRead(all)
	}
	old := b.exceptNeededByRestore(b.exceptForeign(all.beyond(b.marker.Keep), all), all)
	old = append(old, b.expiredUnread(all)...)
	if err := b.remove(old); err != nil {
		return all, err
	}
	all = all.without(b.result.Deleted)
	return all, b.sweep(ctx, all, false)
}

// exceptForeign removes from numbers the backups because of which the node would have been refused, had they been
// readable at the time: those of another cluster, and those of a later state of this one.
func (b *creation) exceptForeign(numbers []int, all inventory) []int {
	for _, m := range all.usable {
		isLater := m.identity.Cluster == b.manifest.identity.Cluster && b.manifest.download == nil && m.Index > b.manifest.Index
		if isLater || m.succeeds(b.manifest) || !m.sameOrigin(b.manifest) {
			numbers = slices.DeleteFunc(numbers, func(n int) bool { return n == m.Number })
		}
	}
	return numbers
}

// remove deletes backups, but not their data. It skips those that are pinned.
func (b *creation) remove(numbers []int) error {
	pins, err := b.Pins()
	if err != nil {
		return err
	}
	for _, n := range numbers {
		if isPinned(pins, n) {
			continue
		}
		removed, err := b.removeUnlessPinned(n)
		if err != nil {
			return err
		}
		b.watch.advance()
		if removed {
			b.result.Deleted = append(b.result.Deleted, n)
		}
	}
	return nil
}

// withNew adds the new backup to others.
func (b *creation) withNew(others []*Manifest) []*Manifest {
	return append(slices.Clip(others), b.manifest)
}

// sweep deletes whatever the backups do not need. With forNew, the new one counts too.
func (b *creation) sweep(ctx context.Context, all inventory, forNew bool) error {
	if err := b.checkAllRead(all); err != nil {
		return err
	}
	if len(all.damaged) > 0 { // nothing says what it needs, and the fault may pass
		return fmt.Errorf("backup %d cannot be read: %w", all.damaged[0], ErrDamaged)
	}
	if err := syncDir(b.path); err != nil {
		return err
	}
	kept := all.usable
	if forNew {
		kept = b.withNew(kept)
	}
	b.Progress(Status{Stage: "Deleting what no backup needs"})
	for _, path := range b.unneededFiles(kept) {
		b.watch.advance()
		delete(b.checked, path)
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	for _, drive := range b.writableDrives() {
		if err := b.sweepStore(ctx, drive, kept, forNew); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) writableDrives() []*chunkstore.Disk {
	if d.writesParts {
		return []*chunkstore.Disk{d.parts, d.chunks}
	}
	return []*chunkstore.Disk{d.chunks}
}

func (d *Dir) sweepStore(ctx context.Context, drive *chunkstore.Disk, kept []*Manifest, full bool) error {
	unneeded, err := d.unneededChunks(ctx, drive, kept)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(unneeded, chunkPage) {
		if err := cmp.Or(drive.DeleteAll(ctx, some)...); err != nil {
			return err
		}
	}
	if full {
		drive.Compact()
	} else {
		drive.Settle()
		drive.Shrink()
	}
	return nil
}

// lastGood returns the backups that a failing node must not push out: for each kind of loss, those
// that have less of it than every later one. The backups are sorted oldest first.
func lastGood(backups []*Manifest) map[int]bool {
	numbers := map[int]bool{}
	keepBetter := func(loss func(*Manifest) int) {
		least := math.MaxInt
		for _, m := range slices.Backward(backups) {
			if lost := loss(m); lost < least {
				numbers[m.Number], least = true, lost
			}
		}
	}
	keepBetter(func(m *Manifest) int { return m.LostParts })
	keepBetter(func(m *Manifest) int { return len(m.Node.Unreadable) })
	if len(backups) > 0 {
		for _, id := range backups[len(backups)-1].MissingKeys {
			keepBetter(func(m *Manifest) int {
				if slices.Contains(m.MissingKeys, id) {
					return 1
				}
				return 0
			})
		}
	}
	return numbers
}

func (d *Dir) unneededFiles(kept []*Manifest) (paths []string) {
	needed := map[string]bool{}
	for _, m := range kept {
		if m.download != nil && m.Base == m.Number {
			continue // any file with its number is from an interrupted run
		}
		needed[d.numbered(m.Base, registrySuffix)] = true
		needed[d.numbered(m.Number, manifestSuffix)] = true
		needed[d.numbered(m.Number, deltaSuffix)] = m.Base != m.Number && m.download == nil
	}
	suffixes := []string{registrySuffix, registrySuffix + copySuffix, deltaSuffix, deltaSuffix + copySuffix, manifestSuffix + copySuffix}
	for _, suffix := range suffixes {
		for _, suffix := range []string{suffix, suffix + partialSuffix} {
			numbers, _ := d.numbersWith(suffix) // the next run deletes what this one does not see
			for _, n := range numbers {
				if path := d.numbered(n, suffix); !needed[strings.TrimSuffix(path, copySuffix)] {
					paths = append(paths, path)
				}
			}
		}
	}
	return paths
}

// chunkPage is how many chunks are listed or deleted at a time.
const chunkPage = 4096

func (d *Dir) unneededChunks(ctx context.Context, drive *chunkstore.Disk, kept []*Manifest) ([]layout.ChunkID, error) {
	ids := make([]layout.ChunkID, 0, drive.Usage().Chunks) // sorted
	for infos := drive.Index(layout.ChunkID{}, chunkPage); len(infos) > 0; infos = drive.Index(ids[len(ids)-1], chunkPage) {
		for _, info := range infos {
			ids = append(ids, info.ID)
		}
	}
	needed, left := make([]bool, len(ids)), len(ids)
	for _, m := range slices.Backward(kept) {
		if left == 0 {
			return nil, nil
		}
		if d.storeFor(m) != drive && m.checkInventory() == nil {
			continue
		}
		err := d.scanIDs(ctx, m, func(id layout.ChunkID) {
			if at, found := slices.BinarySearchFunc(ids, id, layout.ChunkID.Compare); found && !needed[at] {
				needed[at] = true
				left--
			}
		})
		if err != nil {
			return nil, fmt.Errorf("read backup %d: %w", m.Number, err)
		}
	}
	unneeded := ids[:0]
	for i, id := range ids {
		if !needed[i] {
			unneeded = append(unneeded, id)
		}
	}
	return unneeded, nil
}
