package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// prune deletes the oldest backups beyond the number to keep, and then whatever no backup needs.
func (b *creation) prune(ctx context.Context) error {
	numbers, err := b.Numbers()
	if err != nil {
		return err
	}
	var kept []*Manifest
	var unreadable error
	old := numbers[:max(0, len(numbers)-b.marker.Keep)]
	for _, n := range numbers {
		if m, err := b.Manifest(n); err == nil {
			kept = append(kept, m)
		} else if !slices.Contains(old, n) {
			unreadable = err
		}
	}
	protected := lastGood(kept)
	for _, n := range old {
		if protected[n] {
			continue
		}
		if err := os.Remove(b.numbered(n, manifestSuffix)); err != nil {
			return err
		}
		b.result.Deleted = append(b.result.Deleted, n)
		kept = slices.DeleteFunc(kept, func(m *Manifest) bool { return m.Number == n })
	}
	if err := errors.Join(unreadable, syncDir(b.path)); err != nil {
		return err // nothing says what an unreadable backup needs
	}
	b.Progress(Status{Stage: "Deleting what no backup needs"})
	if err := b.pruneFiles(kept); err != nil {
		return err
	}
	return b.pruneChunks(ctx, kept)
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

func (d *Dir) pruneFiles(kept []*Manifest) (err error) {
	needed := map[string]bool{}
	for _, m := range kept {
		needed[d.numbered(m.Base, registrySuffix)] = true
		needed[d.numbered(m.Number, deltaSuffix)] = m.Base != m.Number
	}
	for _, suffix := range []string{registrySuffix, deltaSuffix, registrySuffix + partialSuffix, deltaSuffix + partialSuffix} {
		numbers, failed := d.numbersWith(suffix)
		err = errors.Join(err, failed)
		for _, n := range numbers {
			if path := d.numbered(n, suffix); !needed[path] {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}
	return err
}

func (d *Dir) pruneChunks(ctx context.Context, kept []*Manifest) error {
	const page = 4096
	var ids []layout.ChunkID // sorted
	for infos := d.chunks.Index(layout.ChunkID{}, page); len(infos) > 0; infos = d.chunks.Index(ids[len(ids)-1], page) {
		for _, info := range infos {
			ids = append(ids, info.ID)
		}
	}
	needed, left := make([]bool, len(ids)), len(ids)
	for _, m := range slices.Backward(kept) {
		if left == 0 {
			return nil
		}
		err := d.scan(ctx, m, metadata.BackupVisitor{Part: func(_ layout.UploadID, l layout.Layout, _ layout.Group) error {
			for i := range l.Slots {
				if at, found := slices.BinarySearchFunc(ids, l.Chunk(i), layout.ChunkID.Compare); found && !needed[at] {
					needed[at] = true
					left--
				}
			}
			return nil
		}})
		if err != nil {
			return fmt.Errorf("read backup %d: %w", m.Number, err)
		}
	}
	unneeded := ids[:0]
	for i, id := range ids {
		if !needed[i] {
			unneeded = append(unneeded, id)
		}
	}
	for some := range slices.Chunk(unneeded, page) {
		if err := cmp.Or(d.chunks.DeleteAll(ctx, some)...); err != nil {
			return err
		}
	}
	d.chunks.Settle()
	return nil
}
