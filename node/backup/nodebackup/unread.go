package nodebackup

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
)

// A read of the backup drive that fails may be a bad sector, or a fault that passes. See "Read errors" in DESIGN.md.

// unlessUnusable returns nil if err says that a chunk is absent, damaged or unreadable. It remembers the last case.
func (d *Dir) unlessUnusable(err error) error {
	if errors.Is(err, chunkstore.ErrUnreadable) {
		d.failedRead.Store(&err)
	}
	return unlessDamage(err)
}

// readFailure returns an error if chunks may only have seemed absent or damaged.
func (d *Dir) readFailure() error {
	if err := d.failedRead.Load(); err != nil {
		return *err
	}
	return d.unreadSegment()
}

// unreadSegment returns an error if a chunk store was opened without one of its files.
func (d *Dir) unreadSegment() error {
	for _, drive := range []chunkSource{d.chunkSource(), d.partSource()} {
		if unread := drive.UnreadFiles(); len(unread) > 0 {
			return unread[0].Err
		}
	}
	return nil
}

// discardUnread gives up what the chunk stores could not read, if every backup is intact without it.
func (b *creation) discardUnread(ctx context.Context, backups []*Manifest) {
	list := func(chunks batch) error {
		for _, c := range b.stored(chunks) {
			c.intact = true
		}
		return nil
	}
	read := func(chunks batch) error { return b.check(ctx, chunks, b.checkContent, func(int) {}) }
	for _, work := range []func(batch) error{list, read} {
		for _, m := range backups {
			damage, err := b.pass(ctx, m, work, nil)
			if err != nil || damage.MissingChunks+damage.LostParts > 0 {
				return
			}
		}
	}
	for _, drive := range b.writableDrives() {
		if err := drive.DiscardUnread(); err != nil {
			b.warn("the space of unreadable files was not freed: %v", err)
		}
	}
}

// expiredUnread returns the unread backups that would be deleted whatever they contain: enough newer ones are
// usable, and the new one lacks nothing that they could have.
func (b *creation) expiredUnread(all inventory) (numbers []int) {
	if !b.manifest.Complete() || b.restoreUnfinished() || len(all.usable) < b.marker.Keep {
		return nil
	}
	oldestKept := all.usable[len(all.usable)-b.marker.Keep]
	for _, n := range all.unread {
		if n < oldestKept.Number && n < b.checkedAgainst() {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// checkedAgainst returns the backup that has shown that the directory belongs to this cluster, or 0.
func (b *creation) checkedAgainst() int {
	if b.last == nil {
		return 0
	}
	return b.last.Number
}

// checkAllRead returns an error if a backup could not be read, because any data may then be needed.
func (d *Dir) checkAllRead(all inventory) error {
	if len(all.unread) == 0 {
		return nil
	}
	return fmt.Errorf("backup %d cannot be read because of an I/O error; check that drive. To give that backup up, delete %s and its copy",
		all.unread[0], d.numbered(all.unread[0], manifestSuffix))
}
