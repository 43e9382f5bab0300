package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/vfs"
)

// freeDelay is how long a chunk store may take to notice that space was freed.
const freeDelay = 200 * time.Millisecond

var errTooSmall = errors.New("too little free space for the first backup")

func isFull(err error) bool {
	return errors.Is(err, chunkstore.ErrFull) || errors.Is(err, errNodeSpace) || errors.Is(err, errTooSmall) || vfs.IsFull(err)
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

// segmentBytes keeps the files short enough to be compacted in the reserve of a full drive.
func (d *Dir) segmentBytes() int64 { return min(max(d.reserve()/2&^(1<<20-1), 1<<20), 256<<20) }

// CopyBytes returns the space that a copy of the directory needs if it fills the holes in its files.
func (d *Dir) CopyBytes() (bytes int64) {
	_ = fs.WalkDir(os.DirFS(d.path), ".", func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil // such as lost+found, or a file that a backup run has just deleted
		}
		if info, err := e.Info(); err == nil {
			bytes += wholeBlocks(info.Size())
		}
		return nil
	})
	return bytes
}

// onDrive estimates the space that a chunk takes with its checksums and label.
func onDrive(size int64) int64 { return wholeBlocks(size + size/100 + 512) }

func wholeBlocks(size int64) int64 { return (size + 4095) &^ 4095 }

// missingBytes returns the space for the chunks that the new backup has yet to copy.
func (b *creation) missingBytes(ctx context.Context) (bytes int64, err error) {
	err = b.scanParts(ctx, b.manifest, func(p storedPart) error {
		for _, c := range p.chunks {
			if _, found := b.storeOf(c.id).Size(c.id); (!found || b.corrupt[c.id]) && c.durable {
				bytes += onDrive(c.size)
			}
		}
		return nil
	})
	return bytes, err
}

type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}

// missingFileBytes returns the space for the files that the new backup has yet to write.
func (b *creation) missingFileBytes(ctx context.Context) (int64, error) {
	m := b.manifest
	text, err := m.encode(b.format())
	if err != nil {
		return 0, err
	}
	copies := int64(1)
	if m.OfCluster() {
		copies = 2
	}
	bytes := copies * wholeBlocks(int64(len(text))+512) // its summary is not filled in yet
	written := b.registryTwins(ctx, m)
	if m.download != nil {
		var size byteCounter
		if err := b.encodeRegistry(ctx, m, &size); err != nil {
			return 0, err
		}
		if m.Base == m.Number {
			return bytes + 2*wholeBlocks(int64(size)), nil
		}
		bytes += copies * wholeBlocks(int64(size))
		written = []twinFile{b.baseFile(m)}
	}
	for _, f := range written {
		if b.checkFile(ctx, f.path, f.check) != nil || b.checkFile(ctx, f.copyPath(), f.check) != nil {
			bytes += wholeBlocks(max(fileSize(f.path), fileSize(f.copyPath())))
		}
	}
	return bytes, nil
}

// lacking returns how much free space is missing to write so many bytes of chunks. On a file system of
// the node, a backup must also leave as much as it takes, up to 10% of the drive.
func (b *creation) lacking(needed int64) (int64, error) {
	space, err := vfs.OS{}.Space(b.path)
	if b.to.SharedWith != "" {
		needed += min(needed, space.Capacity/10)
	} else if needed == 0 {
		return -space.Free, err // other files may use the reserve
	}
	return needed + b.reserve() - space.Free, err
}

// shortage returns how much space the new backup lacks after the drive was found full.
func (b *creation) shortage(ctx context.Context) (int64, error) {
	chunks, err := b.missingBytes(ctx)
	if err != nil {
		return 0, err
	}
	files, err := b.missingFileBytes(ctx)
	if err != nil {
		return 0, err
	}
	short, err := b.lacking(chunks)
	if short+files <= 0 { // the free space cannot be used, as with a quota
		short = chunks
	}
	return short + files, err
}

// checkSpace refuses a backup that would fill a file system of the node, and a first backup that does not fit. A later
// one is tried, so that an estimate deletes no backup from a file system that compresses.
func (b *creation) checkSpace(ctx context.Context) error {
	if b.to.SharedWith == "" && (b.manifest.Number > 1 || b.SkipSpaceCheck) {
		return nil
	}
	needed, err := b.missingBytes(ctx)
	if err != nil || needed == 0 {
		return err
	}
	if short, err := b.lacking(needed); err != nil || short <= 0 {
		return err
	}
	if b.to.SharedWith != "" {
		return b.to.errShared()
	}
	return fmt.Errorf("%s has %w, which needs about %s; free some space or use a larger drive. "+
		"If its file system compresses data, add --skip-space-check", b.path, errTooSmall, units.FormatBytes(needed))
}

// withSpace runs step, and repeats it after each way to free space for as long as the drive is full.
func (b *creation) withSpace(ctx context.Context, step func() error) error {
	err := step()
	for first := true; isFull(err); first = false {
		deleted, failed := len(b.result.Deleted), error(nil)
		if first {
			failed = b.deleteLeftovers(ctx, true)
		} else {
			failed = b.pruneEarly(ctx)
		}
		if failed != nil && !isDamage(failed) { // pruneEarly deletes damaged backups
			return errors.Join(err, failed)
		}
		if !first && len(b.result.Deleted) == deleted {
			break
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
	if err := b.finishRemovals(); err != nil {
		return err
	}
	all, err := b.survey(ctx)
	if err != nil {
		return err
	}
	return b.sweep(ctx, all, forNew)
}

// giveUp deletes what a backup that does not fit has copied, and explains err.
func (b *creation) giveUp(ctx context.Context, err error) error {
	short, _ := b.shortage(ctx) // it only adds detail
	advice := "free some space or use a larger drive"
	if numbers, _ := b.Numbers(); len(numbers) > 1 && b.marker.Keep > 2 && !b.noneIntact {
		advice = "free some space, or keep fewer backups with --keep"
	}
	if b.restoreUnfinished() {
		advice = "free some space, or finish the restore and release its hold so that backups from before it can be deleted"
	}
	if b.to.SharedWith != "" {
		err = b.to.errShared()
	} else if !errors.Is(err, errTooSmall) {
		err = fmt.Errorf("%s is full, and needs space for the kept backups and the new data; %s: %w", b.path, advice, err)
	}
	if short > 0 {
		err = fmt.Errorf("%w. The drive lacks about %d MiB", err, short>>20+1)
	}
	if len(b.spoiled) > 0 {
		err = fmt.Errorf(`%w. The backups %v are damaged; check that drive, and run "partctl backup verify"`, err, b.spoiled)
	}
	if b.noneIntact {
		err = fmt.Errorf("%w. No backup is intact, so none can be deleted to free space", err)
	}
	if failed := b.deleteLeftovers(ctx, false); failed != nil {
		return fmt.Errorf("%w. What this run copied was not deleted: %w", err, failed)
	}
	return err
}

// checkCopyFits warns if the drive is too full to be compacted, such as one with the long files of an earlier release.
func (b *creation) checkCopyFits() {
	space, err := vfs.OS{}.Space(b.path)
	if needed := b.CopyBytes(); err == nil && space.FileSystem.HolesFreeSpace() && space.Capacity > 0 && needed > space.Capacity {
		b.warn("a copy of %s needs %s, which is more than its drive holds; free some space, so that the next run can shorten its files",
			b.path, units.FormatBytes(needed))
	}
}
