package repair

import (
	"context"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file frees garbage early for a drive that is short of space. See "Readers" in DESIGN.md.

// Shortage says how many bytes a drive needs.
type Shortage struct {
	Drive  layout.DriveID `json:"store"`
	Wanted int64          `json:"wanted"` // to stay clear of its limit
	Lacks  int64          `json:"lacks"`  // to accept uploads at all; no more than Wanted
}

// Room is the result of MakeRoom.
type Room struct {
	Freed bool `json:"freed"`  // the drive has more space than before
	InUse bool `json:"in_use"` // more can be freed once its readers have finished
}

// MakeRoom frees the oldest garbage that no reader needs, until the drive has got what it wants. If the drive still lacks
// space then, it also frees garbage whose readers have exceeded the grace period. All other conditions of a sweep apply.
func (c *Collector) MakeRoom(ctx context.Context, short Shortage) (room Room, err error) {
	before := c.freed.on(short.Drive) // drives fill up together, and the turn of another one may free enough
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return room, err
	}
	defer c.turn.Release(1)
	freed := func() int64 { return c.freed.on(short.Drive) - before }
	room.InUse, err = c.freeFor(ctx, short.Drive, short.Wanted-freed(), false)
	if lacks := short.Lacks - freed(); err == nil && room.InUse && lacks > 0 {
		_, err = c.freeFor(ctx, short.Drive, lacks, true)
	}
	room.Freed = freed() > 0
	return room, err
}

// freeFor frees entries, oldest first, until they make up some bytes on a drive. If cutOff is true, readers keep no entry
// that is due. It reports whether it left an entry only because of a known reader. The caller must hold c.turn.
func (c *Collector) freeFor(ctx context.Context, drive layout.DriveID, bytes int64, cutOff bool) (inUse bool, err error) {
	s := sweep{Collector: c, short: drive, unreachable: map[layout.DriveID]bool{}}
	for after := (*metadata.Garbage)(nil); s.gathered < bytes; {
		page, err := c.cfg.Queue.Garbage(after, pageEntries)
		if err != nil || len(page) == 0 {
			return inUse, err
		}
		now := c.cfg.Queue.Now()
		due, err := c.confirmedDue(ctx, page, now)
		if err != nil {
			return inUse, err
		}
		readers := c.askReaders(ctx)
		if !readers.complete {
			page = due
		}
		if len(page) == 0 {
			break
		}
		keep := func(g metadata.Garbage) bool {
			if s.gathered >= bytes {
				return true
			}
			needed := readers.uploads[g.Upload]
			if len(due) > 0 && !idOf(g).after(idOf(due[len(due)-1])) {
				if needed = c.keptPastGrace(g, readers, now); needed && cutOff {
					c.cfg.Logger.Warn("a drive is full; freeing a deleted object that is still being read", "store", drive, "upload", g.Upload)
					return false
				}
			}
			inUse = inUse || needed
			return needed
		}
		if err := s.free(ctx, page, keep); err != nil {
			return inUse, err
		}
		after = &page[len(page)-1]
	}
	return inUse, nil
}

// spaceOn returns the space that the remaining chunks of a part take on a drive. p may be nil, and the drive zero.
func (c *Collector) spaceOn(drive layout.DriveID, p *metadata.Part) (bytes int64) {
	if p == nil || drive.IsZero() {
		return 0
	}
	for i := range p.Layout.Slots {
		if holder, _ := c.cfg.Drives.Holder(p.Layout, i); holder == drive && c.gone[p.Layout.Attempt]&(1<<i) == 0 {
			bytes += chunkSpace(p.Layout.Scheme.ChunkSize(p.Layout.Size))
		}
	}
	return bytes
}

// chunkSpace returns the space that a chunk of some payload bytes takes.
func chunkSpace(bytes int64) int64 { return layout.Tally{Parts: 1, ChunkBytes: bytes}.Footprint() }

// freedSpace counts the space that a Collector has freed on each drive.
type freedSpace struct {
	mu    sync.Mutex
	bytes map[layout.DriveID]int64
}

func (f *freedSpace) add(drive layout.DriveID, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.bytes == nil {
		f.bytes = map[layout.DriveID]int64{}
	}
	f.bytes[drive] += bytes
}

func (f *freedSpace) on(drive layout.DriveID) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bytes[drive]
}
