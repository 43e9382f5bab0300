package nodebackup

import (
	"context"
	"fmt"
	"slices"
	"sort"
)

// pruneEarly deletes backups from a full drive before the new one exists. That one may still fail,
// so a backup that was just verified always stays. Backups that can be restored, even in part, are
// deleted only if the new one then fits, and no more of them than it takes.
func (b *creation) pruneEarly(ctx context.Context) error {
	all, err := b.survey(ctx)
	if err != nil {
		return err
	}
	if err := b.checkAllRead(all); err != nil {
		return err
	}
	if len(all.damaged) == 0 && len(all.usable) < 2 {
		return nil
	}
	expendable, err := b.expendable(ctx, all)
	if err != nil || b.noneIntact {
		return err
	}
	expendable = b.exceptForeign(expendable, all)
	if expendable, err = b.exceptRestoring(expendable); err != nil {
		return err
	}
	if b.restoreUnfinished() { // else a full drive would never take the first backup after a restore
		expendable = b.exceptNeededByRestore(expendable, all)
	}
	if b.manifest.download != nil {
		if _, err := b.verifyNewRegistry(ctx); err != nil {
			return err
		}
	}
	old := all.damaged
	if len(old) == 0 {
		if old, err = b.enoughOf(ctx, all, expendable); err != nil || len(old) == 0 {
			return err
		}
	}
	b.unpinExtractions(func(p Pin) bool { return slices.Contains(old, p.Backup) })
	if err := b.remove(old); err != nil {
		return err
	}
	return b.sweep(ctx, all.without(b.result.Deleted), true)
}

// expendable verifies backups, newest first, until one has lost nothing since it was made. It returns
// those that failed and those that the new backup would replace, oldest first, except for those of lastGood.
// A backup that fails because of a read error stays.
func (b *creation) expendable(ctx context.Context, all inventory) (numbers []int, _ error) {
	var spoiled []*Manifest // with what they lack now
	var unread error
	rest := all.usable
	b.spoiled = slices.Clone(all.damaged)
	for ; len(rest) > 0; rest = rest[:len(rest)-1] {
		m := *rest[len(rest)-1]
		damage, err := b.Verify(ctx, &m, b.Progress)
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if err == nil && damage.LostParts <= m.LostParts {
			break
		}
		if damage.ReadError != "" {
			unread = fmt.Errorf("backup %d cannot be verified; check that drive: %s", m.Number, damage.ReadError)
			continue
		}
		m.LostParts = max(m.LostParts, damage.LostParts)
		spoiled, b.spoiled = slices.Insert(spoiled, 0, &m), append(b.spoiled, m.Number)
	}
	slices.Sort(b.spoiled)
	if len(rest) == 0 && unread != nil {
		return nil, unread
	}
	b.noneIntact = len(rest) == 0
	protected := lastGood(slices.Concat(spoiled, rest)) // the verified one is last, so it is among them
	replaced := all.beyond(b.marker.Keep - 1)
	for i, m := range all.usable {
		if !protected[m.Number] && (slices.Contains(b.spoiled, m.Number) || i < len(rest) && slices.Contains(replaced, m.Number)) {
			numbers = append(numbers, m.Number)
		}
	}
	return numbers, nil
}

// enoughOf returns the fewest of the first numbers without which the new backup fits, or none if it does not.
func (b *creation) enoughOf(ctx context.Context, all inventory, numbers []int) ([]int, error) {
	if len(numbers) == 0 {
		return nil, nil
	}
	short, err := b.shortage(ctx)
	last := sort.Search(len(numbers), func(i int) bool {
		var freed int64
		if err == nil {
			freed, err = b.unneededBytes(ctx, b.withNew(all.without(numbers[:i+1]).usable))
		}
		for _, n := range numbers[:i+1] {
			freed += wholeBlocks(fileSize(b.numbered(n, manifestSuffix)))
		}
		return freed >= short
	})
	if err != nil || last == len(numbers) {
		return nil, err
	}
	return numbers[:last+1], nil
}

// unneededBytes returns the least space that a sweep frees.
func (d *Dir) unneededBytes(ctx context.Context, kept []*Manifest) (bytes int64, _ error) {
	for _, drive := range d.writableDrives() {
		unneeded, err := d.unneededChunks(ctx, drive, kept)
		if err != nil {
			return 0, err
		}
		for _, id := range unneeded {
			size, _ := drive.Size(id)
			bytes += wholeBlocks(size)
		}
	}
	for _, path := range d.unneededFiles(kept) {
		bytes += wholeBlocks(fileSize(path))
	}
	return bytes, nil
}
