package background

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/repair"
)

// This file has garbage freed early for drives that are short of space. Only the node of a drive knows its free space,
// so that node asks the leader: periodically, when a write reaches the limit, and when an upload finds the drive full.

const (
	spaceInterval = time.Second
	// roomTimeout limits how long the leader frees for one request, and so how long a write to a full drive waits.
	roomTimeout = 8 * time.Second
	// An upload waits up to uploadWait for freed space, but only up to readerWait for a reader to finish.
	uploadWait = 15 * time.Second
	readerWait = 3 * time.Second
	spacePoll  = 100 * time.Millisecond
)

// headroom returns the free space below which a drive has garbage freed early. It then asks for twice as much.
func headroom(capacity int64) int64 { return min(capacity/20, 2<<30) }

// shortageOf returns what a drive needs. Wanted is 0 if it has enough space, or cannot tell.
func shortageOf(d *drives.Drive) repair.Shortage {
	space, err := d.LastSpace()
	free, low := space.FreeBytes-d.KeptFree(), headroom(space.CapacityBytes)
	if err != nil || free >= low {
		return repair.Shortage{}
	}
	return repair.Shortage{Drive: d.ID(), Wanted: 2*low - free, Lacks: max(0, drives.Hysteresis(space.CapacityBytes)+1-free)}
}

// watchSpace keeps deleted data from filling this node's drives.
func (w *Work) watchSpace(ctx context.Context) error {
	for tick.Sleep(ctx, tick.Left(spaceInterval)) == nil {
		if w.hasGarbage() {
			fanout.Each(w.cfg.Drives.List(), func(_ int, d *drives.Drive) { w.makeRoom(ctx, d) })
		}
	}
	return nil
}

// hasGarbage reports whether this node's copy of the garbage queue has an entry.
func (w *Work) hasGarbage() bool {
	queued, err := w.cfg.Registry.Garbage(nil, 1)
	return err == nil && len(queued) > 0
}

// makeRoom asks the leader to free garbage if a drive of this node is short of space.
func (w *Work) makeRoom(ctx context.Context, d *drives.Drive) repair.Room {
	return w.shortages.ask(ctx, d.ID(), func() repair.Room {
		short := shortageOf(d)
		if short.Wanted == 0 || w.cfg.Gate.KnownHold(nil) != nil {
			return repair.Room{}
		}
		question := calls.Question[repair.Shortage, repair.Room]{Service: calls.FreeFor, Local: w.HandleFreeFor, Timeout: roomTimeout}
		room, err := question.AskOne(ctx, w.cfg.Calls, w.cfg.Registry.Status().Leader, short)
		if err != nil {
			w.cfg.Logger.Debug("cannot have garbage freed early", "store", d.ID(), "err", err)
		}
		if room.Freed {
			w.cfg.Drives.AnnounceSoon()
		}
		return room
	})
}

// HandleFreeFor serves calls.FreeFor on the leader.
func (w *Work) HandleFreeFor(ctx context.Context, _ layout.NodeID, short repair.Shortage) (repair.Room, error) {
	if !w.cfg.Registry.Leads() {
		return repair.Room{}, fmt.Errorf("%w: this node is not the leader", metadata.ErrUnavailable)
	}
	if err := w.cfg.Gate.MayFree(ctx); err != nil {
		return repair.Room{}, err
	}
	if !w.lacking.refuseUploads(short, w.cfg.View.Current()) {
		short.Lacks = 0 // no download is cut off while other drives have space
	}
	// The caller may stop waiting at any time, and an entry without its chunks would stay queued until it is due.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), roomTimeout)
	defer cancel()
	return w.Garbage.MakeRoom(ctx, short)
}

// HandleMakeRoom serves calls.MakeRoom. It also reports space as freed if the drive already had enough.
func (w *Work) HandleMakeRoom(ctx context.Context, _ layout.NodeID, drive layout.DriveID) (repair.Room, error) {
	d, ours := w.cfg.Drives.Get(drive)
	if !ours {
		return repair.Room{}, fmt.Errorf("drive %s is not on this node: %w", drive, chunkstore.ErrUnavailable)
	}
	room := w.makeRoom(ctx, d)
	if shortageOf(d).Lacks == 0 {
		room.Freed = true
		w.cfg.Drives.AnnounceSoon()
	}
	return room, nil
}

// AwaitSpace implements object.Config.AwaitSpace.
func (w *Work) AwaitSpace(ctx context.Context, fits func() bool) {
	ctx, cancel := context.WithTimeout(ctx, uploadWait)
	defer cancel()
	for began := time.Now(); ; {
		rooms := w.askFullDrives(ctx)
		coming := func(r repair.Room) bool { return r.Freed || r.InUse && time.Since(began) < readerWait }
		if fits() || !slices.ContainsFunc(rooms, coming) || tick.Sleep(ctx, spacePoll) != nil {
			return
		}
		w.cfg.View.AwaitPlacement(ctx)
		if fits() {
			return
		}
	}
}

// askFullDrives has room made on the drives that this node takes for full.
func (w *Work) askFullDrives(ctx context.Context) []repair.Room {
	var full []layout.DriveStatus
	for _, s := range w.cfg.View.Current().Drives {
		if s.Full {
			full = append(full, s)
		}
	}
	question := calls.Question[layout.DriveID, repair.Room]{Service: calls.MakeRoom, Local: w.HandleMakeRoom, Timeout: uploadWait}
	return fanout.Map(full, func(s layout.DriveStatus) repair.Room {
		return w.fullDrives.ask(ctx, s.ID, func() repair.Room {
			room, _ := question.AskOne(ctx, w.cfg.Calls, s.Node, s.ID) // a node that cannot help leaves the drive full
			return room
		})
	})
}
