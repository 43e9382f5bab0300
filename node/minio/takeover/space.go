package takeover

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/target"
)

// spaceFor estimates the space that the copy of a version takes, with its checksums, padding and metadata.
func spaceFor(size int64) int64 { return size + size/512 + 8<<10 }

// spaceKeptBy is spaceFor without the margin for writing, which would add up over millions of small versions.
func spaceKeptBy(size int64) int64 { return size + size/512 + spacePerVersion }

// share returns the space that copies leave for clients on drives of some capacity.
type share func(capacity int64) int64

// clientShare applies while MinIO's files are kept: 5%, up to 10% of a small volume, and at most 100 GiB.
func clientShare(capacity int64) int64 {
	return min(max(layout.ClientShare(capacity), min(capacity/10, 1<<30)), 100<<30)
}

// minimumShare applies to a copy whose original is about to be deleted.
func minimumShare(capacity int64) int64 { return min(capacity/400, 10<<30) }

// driveSpace is the space of the file systems that hold a node's drives.
type driveSpace struct {
	capacity, free int64
	reserve        int64 // the part of the capacity that chunks never use
}

func measureDrives(dirs []string) (total driveSpace, err error) {
	counted := map[any]bool{}
	for _, dir := range dirs {
		device, err := vfs.Device(dir)
		if err != nil {
			return total, err
		}
		space, err := vfs.OS{}.Space(dir)
		if err != nil {
			return total, err
		}
		if !counted[device] {
			counted[device] = true
			total.capacity += space.Capacity
			total.free += space.Free
			total.reserve += layout.FixedReserve(space.Capacity)
		}
	}
	return total, nil
}

// spaceGuard keeps copies from filling the drives.
type spaceGuard struct {
	drives func() []string

	mu       sync.Mutex
	reserved int64 // by the copies that are running
}

// available returns the space that copies may use. It is negative if clients have less than their share.
func (g *spaceGuard) available(keep share) (int64, error) {
	s, err := measureDrives(g.drives())
	return s.free - s.reserve - keep(s.capacity), err
}

func (g *spaceGuard) reserve(bytes int64, keep share) (release func(), err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	available, err := g.available(keep)
	if err != nil {
		return nil, err
	}
	if g.reserved+bytes > available {
		return nil, migrate.ErrNoSpace
	}
	g.reserved += bytes
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.reserved -= bytes
	}, nil
}

// awaitIdle waits until no copy is running. The space that a running copy has written counts twice.
func (g *spaceGuard) awaitIdle(ctx context.Context) error {
	for {
		g.mu.Lock()
		idle := g.reserved == 0
		g.mu.Unlock()
		if idle {
			return nil
		}
		if err := tick.Sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

// Source tells the node's migrations how to treat the volume.
func (t *Takeover) Source() *migrate.Local {
	return &migrate.Local{
		Target:    admin.TakeoverTarget,
		Reserve:   func(size int64) (func(), error) { return t.space.reserve(spaceFor(size), clientShare) },
		Suspended: func() bool { return t.snapshot().AsCopied },
		Freed: func(ctx context.Context, name string) (bool, error) {
			source, err := t.registry.Target(ctx, name)
			if err != nil || source.URL != target.VolumeURL(t.cfg.Dir) {
				return false, err
			}
			return freeingHasBegun(t.cfg.Dir)
		},
	}
}
