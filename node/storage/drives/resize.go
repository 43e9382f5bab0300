package drives

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// This file updates a drive's size in the registry when its file system grows or shrinks.
//
// Data is spread over drives in proportion to their registered sizes, so each update can move data. ZFS and
// network volumes report a size that changes constantly. A new size is therefore registered only if the difference
// is large enough and persists, and each update increases the delay before the next. The node's status always
// shows the current size, without this delay.
const (
	// The size must differ from the registered size by more than 1/resizeDivisor of it, about 3%.
	resizeDivisor = 32
	// The difference must persist, in the same direction, for firstResizeDelay. Each update multiplies the delay
	// by resizeBackoff, up to maxResizeDelay. The delay is reset once there has been no such difference for
	// stableSizeTime.
	firstResizeDelay = 5 * time.Second
	resizeBackoff    = 6
	maxResizeDelay   = 24 * time.Hour
	stableSizeTime   = 7 * 24 * time.Hour
)

// sizeTracker decides when to register a new size for one drive.
type sizeTracker struct {
	last int64 // the most recently measured size, in bytes
	lent int64 // the most recent result of lentReserve
	// 1 if the size is above the registered size by more than about 3%, -1 if it is that far below, otherwise 0
	direction int
	since     time.Time     // when direction last changed
	delay     time.Duration // how long a difference must persist; 0 means firstResizeDelay
}

// due records a measurement of the drive's size, and reports whether the measured size should now be stored in the
// registry. The argument `registered` is the size that the registry has now.
func (t *sizeTracker) due(registered, size int64, now time.Time) bool {
	direction := 0
	if tolerance := registered / resizeDivisor; size > registered+tolerance {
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

// resized records that a new size was registered, and increases the delay before the next update.
func (t *sizeTracker) resized(now time.Time) {
	t.direction, t.since, t.delay = 0, now, min(max(t.delay, firstResizeDelay)*resizeBackoff, maxResizeDelay)
}

// WatchSizes measures this node's drives periodically until ctx ends. When the size of a drive changes, it adjusts
// the space that the drive keeps in reserve, and registers the new size once the drive's sizeTracker allows that.
func (dm *Manager) WatchSizes(ctx context.Context) error {
	var trackers map[*Drive]*sizeTracker
	return tick.Every(ctx, checkInterval, func() error {
		topology, _ := dm.open.Registry.LocalTopology()
		current := map[*Drive]*sizeTracker{}
		for _, d := range dm.List() {
			registered, known := topology.Store(d.ID())
			if !known {
				continue
			}
			if current[d] = trackers[d]; current[d] == nil {
				current[d] = &sizeTracker{last: registered.CapacityBytes}
			}
			dm.checkDriveSize(ctx, d, registered.CapacityBytes, current[d])
		}
		trackers = current
		return nil
	})
}

// checkDriveSize does one round of WatchSizes for one drive. If the size cannot be measured, it is assumed to
// equal the registered size.
func (dm *Manager) checkDriveSize(ctx context.Context, d *Drive, registered int64, t *sizeTracker) {
	space, err := d.LastSpace()
	size := space.CapacityBytes
	// Discard the measurement if the drive is missing. For an unmounted drive, it would be the size of the file
	// system that contains the mount point.
	if d.absentFor() > 0 {
		d.probes.volume.forget()
		size = 0
	}
	if err != nil || size <= 0 {
		t.due(registered, registered, time.Now())
		return
	}
	topology, _ := dm.open.Registry.LocalTopology()
	if lent := lentReserve(topology, d); size != t.last || lent != t.lent {
		t.last, t.lent = size, lent
		d.SetReserve(max(layout.FixedReserve(size)-lent, 0))
	}
	if !t.due(registered, size, time.Now()) || !dm.open.Registry.Knows(metadata.Version9) {
		return
	}
	if err := dm.open.Registry.ResizeDrive(ctx, d.ID(), registered, size); err != nil {
		dm.cfg.Logger.Debug("cannot register the new size of a drive; will retry", "store", d.ID(), "err", err)
		return
	}
	t.resized(time.Now())
	dm.cfg.Logger.Info("drive size changed", "store", d.ID(), "dir", d.Dir, "from_bytes", registered, "to_bytes", size)
}
