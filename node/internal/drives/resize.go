package drives

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// The registered size of a drive is its weight, so each change can move data. The size that ZFS or a
// network volume reports changes all the time. A new size is therefore registered only if it differs
// enough and lasts, and each change makes the next one wait longer. Status shows the current size at once.
const (
	// resizeShare is the share of the registered size, about 3%, by which the size must differ.
	resizeShare = 32
	// The size must stay larger, or smaller, for firstResizeDelay. Each change multiplies the delay by
	// resizeBackoff, up to maxResizeDelay. It starts over after a stableSizeTime without a difference.
	firstResizeDelay = 5 * time.Second
	resizeBackoff    = 6
	maxResizeDelay   = 24 * time.Hour
	stableSizeTime   = 7 * 24 * time.Hour
)

// sizeTracker decides when to register a new size for one drive.
type sizeTracker struct {
	last      int64         // size
	direction int           // 1 while the size is too large, -1 while it is too small, else 0
	since     time.Time     // when direction last changed
	delay     time.Duration // 0 before the first change
}

// due takes the current size, and reports whether it should replace the registered one.
func (t *sizeTracker) due(registered, size int64, now time.Time) bool {
	direction := 0
	if tolerance := registered / resizeShare; size > registered+tolerance {
		direction = 1
	} else if size < registered-tolerance {
		direction = -1
	}
	if t.direction == 0 && now.Sub(t.since) >= stableSizeTime {
		t.delay = 0
	}
	if direction != t.direction {
		t.direction, t.since = direction, now
	}
	return direction != 0 && now.Sub(t.since) >= max(t.delay, firstResizeDelay)
}

// resized notes that the size was registered.
func (t *sizeTracker) resized(now time.Time) {
	t.direction, t.since, t.delay = 0, now, min(max(t.delay, firstResizeDelay)*resizeBackoff, maxResizeDelay)
}

// WatchSizes keeps the reserves and the registered sizes of this node's drives up to date, until ctx ends.
func (dm *Manager) WatchSizes(ctx context.Context) error {
	var trackers map[*Drive]*sizeTracker
	return tick.Every(ctx, storeInterval, func() error {
		topology, _ := dm.open.Registry.LocalTopology()
		current := map[*Drive]*sizeTracker{}
		for _, s := range dm.List() {
			registered, known := topology.Store(s.ID())
			if !known {
				continue
			}
			if current[s] = trackers[s]; current[s] == nil {
				current[s] = &sizeTracker{last: registered.CapacityBytes}
			}
			dm.checkDriveSize(ctx, s, registered.CapacityBytes, current[s])
		}
		trackers = current
		return nil
	})
}

func (dm *Manager) checkDriveSize(ctx context.Context, s *Drive, registered int64, t *sizeTracker) {
	space, err := s.LastSpace()
	size := space.CapacityBytes
	if s.absentFor() > 0 { // the size is that of the file system below the mount point
		s.probes.volume.forget()
		size = 0
	}
	if err != nil || size <= 0 {
		t.due(registered, registered, time.Now())
		return
	}
	if size != t.last {
		t.last = size
		s.SetReserve(layout.FixedReserve(size))
	}
	if !t.due(registered, size, time.Now()) || !dm.open.Registry.Knows(metadata.Version9) {
		return
	}
	if err := dm.open.Registry.ResizeStore(ctx, s.ID(), registered, size); err != nil {
		dm.cfg.Logger.Debug("cannot register the new size of a drive; will retry", "store", s.ID(), "err", err)
		return
	}
	t.resized(time.Now())
	dm.cfg.Logger.Info("drive size changed", "store", s.ID(), "dir", s.Dir, "from_bytes", registered, "to_bytes", size)
}
