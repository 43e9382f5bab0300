package chunkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Space describes the capacity and the free space of a store's file system.
type Space struct {
	CapacityBytes int64
	FreeBytes     int64 // excludes DiskConfig.ReserveBytes; never negative
}

// Space returns the store's current capacity and free space.
func (d *Disk) Space() (Space, error) {
	s, err := d.fs.Space(d.cfg.Dir)
	if err != nil {
		return Space{}, fmt.Errorf("check free space on drive %s: %w", d.id, err)
	}
	return Space{CapacityBytes: s.Capacity, FreeBytes: max(0, s.Free-d.reserve())}, nil
}

// UncompactedBytes returns an upper bound on the space that deleted and uncommitted chunks still occupy.
// Compaction frees that space later, by rewriting the files that hold them. The result is zero on a file system
// where the space is freed right away, by punching holes in the files.
func (d *Disk) UncompactedBytes() int64 {
	if d.can.holesFree {
		return 0
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return max(0, d.totalUnits.Load()-d.liveUnits) * unitSize
}

// SetReserve replaces DiskConfig.ReserveBytes. Call it when the size of the file system has changed.
func (d *Disk) SetReserve(bytes int64) { d.free.reserve.Store(&bytes) }

func (d *Disk) reserve() int64 { return *cmp.Or(d.free.reserve.Load(), &d.cfg.ReserveBytes) }

// spaceCache caches the free space, so that not every write has to query the file system. It also holds the limits
// that can change while the store is open.
type spaceCache struct {
	checked  atomic.Int64 // time of the last query, in Unix nanoseconds
	bytes    atomic.Int64
	capacity atomic.Int64
	kept     atomic.Int64          // bytes kept free for healing; see KeepFree
	reserve  atomic.Pointer[int64] // overrides DiskConfig.ReserveBytes; nil until SetReserve is called
	onFull   atomic.Pointer[func(context.Context)]
}

// KeepFree reserves free space for healing, which rebuilds lost chunks. Once the free space has fallen to the
// given amount, Create and Replace return ErrFull unless their context comes from ForHealing. Each call replaces
// the previous amount.
func (d *Disk) KeepFree(bytes int64) { d.free.kept.Store(bytes) }

// KeptFree returns the amount that was last passed to KeepFree.
func (d *Disk) KeptFree() int64 { return d.free.kept.Load() }

// OnFull sets a function that a write calls, and waits for, before it fails for lack of space. The write continues if
// there is space afterwards.
func (d *Disk) OnFull(makeRoom func(context.Context)) { d.free.onFull.Store(&makeRoom) }

type healingKey struct{}

// ForHealing returns a context that allows Create and Replace to use the space that KeepFree has reserved.
func ForHealing(ctx context.Context) context.Context {
	return context.WithValue(ctx, healingKey{}, true)
}

// spaceCacheAge is how long the cached free space is used before the file system is queried again. A stale value
// may admit some writes after the drive has become full. That is harmless, because the free space kept in reserve
// (DiskConfig.ReserveBytes) is normally far more than can be written in that time.
const spaceCacheAge = 100 * time.Millisecond

// checkSpace returns ErrFull if the drive has no free space that a write with this context may use.
func (d *Disk) checkSpace(ctx context.Context) error {
	err := d.checkRecentSpace(ctx, spaceCacheAge)
	if makeRoom := d.free.onFull.Load(); errors.Is(err, ErrFull) && makeRoom != nil {
		(*makeRoom)(ctx)
		err = d.checkRecentSpace(ctx, 0)
	}
	return err
}

// checkRecentSpace queries the file system unless the cached free space is younger than maxAge.
func (d *Disk) checkRecentSpace(ctx context.Context, maxAge time.Duration) error {
	now := time.Now().UnixNano()
	if checked := d.free.checked.Load(); now-checked >= int64(maxAge) || now < checked {
		space, err := d.Space()
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		d.free.bytes.Store(space.FreeBytes)
		d.free.capacity.Store(space.CapacityBytes)
		d.free.checked.Store(now)
	}
	if free := d.free.bytes.Load(); free <= 0 || free <= d.KeptFree() && ctx.Value(healingKey{}) == nil {
		return d.checkReserve(ctx)
	}
	return nil
}

// checkReserve is checkSpace for a drive that has only reserved space left, some of which a repair may use.
func (d *Disk) checkReserve(ctx context.Context) error {
	if !IsRepair(ctx) {
		return ErrFull
	}
	if d.free.bytes.Load() > 0 {
		return nil
	}
	s, err := d.fs.Space(d.cfg.Dir)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if s.Free <= d.reserve()-layout.RepairShare(d.reserve()) {
		return ErrFull
	}
	return nil
}
