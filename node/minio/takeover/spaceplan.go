package takeover

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

// maxWaiting limits the memory of a spacePlan.
const maxWaiting = 100_000

// move is the copying and freeing of one key.
type move struct {
	bucket, key string
	need        int64 // the space that its copies reserve
	gain        int64 // the change in free space once its files are deleted; negative if MinIO compressed it
}

// spacePlan predicts the free space during a run with AsCopied. Like the run, it takes the keys in order, and returns
// to those that did not fit.
type spacePlan struct {
	available int64
	waiting   []move
}

// try makes a move if it fits.
func (p *spacePlan) try(m move) bool {
	fits := m.need <= max(0, p.available)
	if fits {
		p.available += m.gain
	}
	return fits
}

func (p *spacePlan) add(m move) {
	switch {
	case p.try(m):
	case len(p.waiting) < maxWaiting:
		p.waiting = append(p.waiting, m)
	default: // the last move stands for all further ones, and has the name of the one that needs most
		last := &p.waiting[maxWaiting-1]
		if need := m.need - last.gain; need > last.need {
			last.bucket, last.key, last.need = m.bucket, m.key, need
		}
		last.gain += m.gain
	}
}

// finish returns the moves that never fit.
func (p *spacePlan) finish() []move {
	for before := -1; before != len(p.waiting); {
		before = len(p.waiting)
		p.waiting = slices.DeleteFunc(p.waiting, p.try)
	}
	return p.waiting
}

func describeTooLarge(bucket, key string, missing int64) string {
	return fmt.Sprintf("%q needs %d MiB more free space", bucket+"/"+key, missing>>20+1)
}

// refuseLargeKeys returns an error if some keys would never fit, and replaces the estimates in the status with them.
// It must follow a survey of all buckets.
func (t *Takeover) refuseLargeKeys(ctx context.Context) error {
	plan, err := t.planSpace(ctx)
	if err != nil {
		return err
	}
	var names []string
	left, byBucket := plan.finish(), map[string][]string{}
	for _, m := range left {
		text := describeTooLarge(m.bucket, m.key, m.need-plan.available)
		names = appendNamed(names, text)
		byBucket[m.bucket] = appendNamed(byBucket[m.bucket], text)
	}
	for _, bucket := range t.bucketNames() {
		if s := t.summaryOf(bucket); s != nil {
			planned := *s
			planned.tooLarge = byBucket[bucket]
			t.setSummary(&planned)
		}
	}
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was deleted, because some keys (%d) do not fit with all their versions, even when the others are freed: %s. "+
		"Enlarge the volume, or download these versions and delete them", len(left), strings.Join(names[:min(len(names), maxInRefusal)], ", "))
}

func (t *Takeover) planSpace(ctx context.Context) (*spacePlan, error) {
	available, err := t.space.available(minimumShare)
	if err != nil {
		return nil, err
	}
	plan := &spacePlan{available: available}
	for _, bucket := range t.bucketNames() {
		if err := t.planBucket(ctx, plan, bucket); err != nil {
			return nil, fmt.Errorf("check the free space for bucket %q: %w", bucket, err)
		}
	}
	return plan, nil
}

func (t *Takeover) planBucket(ctx context.Context, plan *spacePlan, bucket string) error {
	shared, err := sharesFileSystem(t.cfg.Dir, t.cfg.Drives())
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(t.cfg.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // a directory has nothing to flush
	inventory, err := t.openInventory(bucket)
	if err != nil {
		return err
	}
	defer inventory.close()
	return t.join(ctx, bucket, inventory, func(it *item) error {
		m := move{bucket: bucket, key: it.object.Key}
		for _, e := range it.before.Entries {
			if e.Presence == inVolume && e.Outcome == pending {
				m.need += spaceFor(e.Original.Size)
				m.gain -= spaceKeptBy(e.Original.Size)
			}
		}
		if shared {
			m.gain += t.filesOf(root, bucket, it.object).space(root)
		}
		plan.add(m)
		return nil
	})
}

// space returns what the deletion of the files frees. A file that cannot be examined counts as nothing.
func (files keyFiles) space(root *os.Root) (total int64) {
	for _, name := range files {
		if info, err := root.Lstat(name); err == nil {
			total += spaceFreedBy(info)
		}
	}
	return total
}

// sharesFileSystem reports whether deleting in dir frees space on one of the drives.
func sharesFileSystem(dir string, drives []string) (bool, error) {
	want, err := vfs.Device(dir)
	if err != nil {
		return false, err
	}
	for _, drive := range drives {
		if device, err := vfs.Device(drive); err != nil || device == want {
			return err == nil, err
		}
	}
	return false, nil
}
