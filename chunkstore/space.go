package chunkstore

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// Space tells how much room a store has.
type Space struct {
	CapacityBytes int64
	FreeBytes     int64 // without the reserve; never negative
}

// Space tells how much room the store has.
func (d *Disk) Space() (Space, error) {
	s, err := d.fs.Space(d.cfg.Dir)
	if err != nil {
		return Space{}, fmt.Errorf("check free space on drive %s: %w", d.id, err)
	}
	return Space{CapacityBytes: s.Capacity, FreeBytes: max(0, s.Free-d.cfg.ReserveBytes)}, nil
}

// UncompactedBytes returns at most how much space deleted and uncommitted chunks still take. It is zero
// on a file system that frees their space by itself.
func (d *Disk) UncompactedBytes() int64 {
	if d.can.holesFree {
		return 0
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return max(0, d.totalUnits.Load()-d.liveUnits) * unitSize
}

// freeRoom remembers how much room there was a moment ago, so that not every
// chunk asks the file system.
type freeRoom struct {
	asked    atomic.Int64 // when, in nanoseconds since the epoch
	bytes    atomic.Int64
	capacity atomic.Int64
	kept     atomic.Int64 // see KeepFree
}

// KeepFree makes Create and Replace return ErrFull once no more than so many bytes are free, except for
// a context from ForHealing. It replaces the previous amount.
func (d *Disk) KeepFree(bytes int64) { d.free.kept.Store(bytes) }

// KeptFree returns the amount of KeepFree.
func (d *Disk) KeptFree() int64 { return d.free.kept.Load() }

type healingKey struct{}

// ForHealing returns a context whose chunks may take the space that KeepFree has set aside.
func ForHealing(ctx context.Context) context.Context {
	return context.WithValue(ctx, healingKey{}, true)
}

// roomInterval is how old an answer of the file system may be. What is written
// meanwhile is far less than what a full store keeps for deletes.
const roomInterval = 100 * time.Millisecond

// room returns nil if there is room for a chunk.
func (d *Disk) room(ctx context.Context) error {
	now := time.Now().UnixNano()
	if asked := d.free.asked.Load(); now-asked > int64(roomInterval) || now < asked {
		space, err := d.Space()
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		d.free.bytes.Store(space.FreeBytes)
		d.free.capacity.Store(space.CapacityBytes)
		d.free.asked.Store(now)
	}
	if free := d.free.bytes.Load(); free <= 0 || free <= d.KeptFree() && ctx.Value(healingKey{}) == nil {
		return ErrFull
	}
	return nil
}
