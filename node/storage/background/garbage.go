package background

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
	"github.com/partstore/partstore/node/storage/repair"
)

// This file connects garbage collection to the node's drives and to other nodes. Every deletion first asks
// holds.Gate.

// chunkHolders implements repair.Stores for garbage collection. The collector runs on the Raft leader, and works
// through the registry's queue of deleted parts. It uses chunkHolders to find the drive that holds each chunk, and
// to delete the chunk there.
type chunkHolders struct{ *Work }

// Holder implements repair.Stores. It returns the drive that must delete chunk i of a deleted part, or the zero ID
// if garbage collection should skip the chunk. The second result is false if the drive is unknown.
//
// Chunks are skipped only in an old placement group, which is a group that accepts no new parts. Such a group can
// be removed only after its garbage is deleted, and an offline drive must not block that forever. A chunk in an
// old group is therefore skipped if its drive is offline and one of these is true:
//
//   - The drive is marked out or dead.
//   - The cluster has changed to the scheme 1+0 (a single copy), so the drive might never be needed again.
//
// If the drive returns, its scan for orphans deletes the chunk, because no record references the chunk.
func (w chunkHolders) Holder(l layout.Layout, i int) (layout.DriveID, bool) {
	drive, known := w.cfg.View.Holders.ID(l, i)
	view := w.cfg.View.Current()
	if g, _ := view.GroupOf(l); !known || !g.Old || view.Drives[drive].Alive {
		return drive, known
	}
	if t, _ := w.cfg.Registry.LocalTopology(); t.Scheme() == layout.SingleCopy || t.DriveState(drive).State >= metadata.DriveOut {
		return layout.DriveID{}, true
	}
	return drive, true
}

// dropRequest asks a node to delete chunks from one of its drives. The response is a dropReply.
type dropRequest struct {
	Drive  layout.DriveID `json:"store"`
	Chunks []dropChunk    `json:"chunks"`
}

type dropChunk struct {
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
	Bytes   int64            `json:"bytes"`
}

type dropReply struct {
	Gone []bool `json:"gone"` // Gone[i] is true if Chunks[i] of the request no longer exists
}

// Drop implements repair.Stores. It deletes chunks from a drive of this or another node, and reports for each
// chunk whether it is gone.
func (w chunkHolders) Drop(ctx context.Context, drive layout.DriveID, chunks []repair.Chunk) ([]bool, error) {
	if d, ours := w.cfg.Drives.Get(drive); ours {
		return w.drop(ctx, d, chunks), ctx.Err()
	}
	state, ok := w.cfg.View.Current().Drives[drive]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", drive, chunkstore.ErrUnavailable)
	}
	req := dropRequest{Drive: drive, Chunks: make([]dropChunk, len(chunks))}
	for i, chunk := range chunks {
		req.Chunks[i] = dropChunk{chunk.ID.Attempt, chunk.ID.Index, chunk.Bytes}
	}
	reply, err := calls.Ask[dropReply](ctx, w.cfg.Calls, state.Node, calls.Drop, req)
	return reply.Gone, err
}

// HandleDrop serves calls.Drop, with which the leader deletes garbage from a drive of this node.
func (w *Work) HandleDrop(ctx context.Context, _ layout.NodeID, req dropRequest) (dropReply, error) {
	d, ours := w.cfg.Drives.Get(req.Drive)
	if !ours {
		return dropReply{}, fmt.Errorf("drive %s is not on this node: %w", req.Drive, chunkstore.ErrUnavailable)
	}
	chunks := make([]repair.Chunk, len(req.Chunks))
	for i, c := range req.Chunks {
		chunks[i] = repair.Chunk{ID: layout.ChunkID{Attempt: c.Attempt, Index: c.Index}, Bytes: c.Bytes}
	}
	return dropReply{w.drop(ctx, d, chunks)}, nil
}

// drop deletes chunks from a drive of this node, and reports for each chunk whether it is gone. It deletes nothing
// if the gate refuses.
func (w *Work) drop(ctx context.Context, d *drives.Drive, chunks []repair.Chunk) []bool {
	gone := make([]bool, len(chunks))
	if len(chunks) == 0 { // the collector only checks that the drive responds
		return gone
	}
	if err := w.cfg.Gate.MayFree(ctx); err != nil { // the leader may not know of this node's holds
		w.cfg.Logger.Info("garbage collection is on hold", "err", err)
		return gone
	}
	ids := make([]layout.ChunkID, len(chunks))
	for i, c := range chunks {
		ids[i] = c.ID
	}
	var failed error
	for i, err := range d.DeleteAll(ctx, ids) {
		if gone[i] = err == nil || errors.Is(err, chunkstore.ErrNotFound); !gone[i] {
			failed = err
		}
		if err == nil {
			d.Freed.Add(chunks[i].Bytes)
		}
	}
	if failed != nil {
		w.cfg.Logger.Warn("cannot delete garbage; will retry", "store", d.ID(), "err", failed)
	}
	return gone
}

// OwnGarbage returns the number and size of the chunks on this node's drives that are queued for deletion. It
// returns zero if the queue cannot be read.
func (w *Work) OwnGarbage() (all repair.Amount) {
	survey, err := w.Garbage.RecentSurvey()
	for _, d := range w.cfg.Drives.List() {
		if own := survey.Drives[d.ID()]; err == nil && own != nil {
			all.Chunks, all.Bytes = all.Chunks+own.Chunks, all.Bytes+own.Bytes
		}
	}
	return all
}

// GarbageWith estimates the contents of the garbage queue as if it had another grace period.
func (w *Work) GarbageWith(grace time.Duration) (repair.Survey, error) {
	cfg := repair.CollectorConfig{Queue: garbageQueue{w.cfg.Registry}, Drives: chunkHolders{w}, Grace: grace}
	return repair.NewCollector(cfg).RecentSurvey()
}

// garbageQueue wraps the registry and replaces its Now method with RunningTime. The collector uses Now to measure
// the grace period that must pass before garbage is deleted. The registry's own Now advances only with writes, so
// the period would never expire in an idle cluster. RunningTime also advances while there are no writes.
type garbageQueue struct{ *metadata.Raft }

func (q garbageQueue) Now() layout.RegistryTime { return q.RunningTime() }

// sweepTime limits how long HandleSweep collects garbage while its caller waits. The next call continues with the
// remaining garbage.
const sweepTime = 3 * time.Second

// HandleSweep serves calls.Sweep, with which an operator runs garbage collection immediately. It refuses during a
// hold, and sets Unfinished in the result if it stops after sweepTime. With diverged metadata, the drives refuse, and
// the result counts the garbage as waiting.
func (w *Work) HandleSweep(ctx context.Context, _ layout.NodeID, _ struct{}) (admin.GarbageSwept, error) {
	if err := w.refuseDuringHold(ctx); err != nil && !errors.Is(err, metadata.ErrOtherHistory) {
		return admin.GarbageSwept{}, err
	}
	bounded, cancel := context.WithTimeout(ctx, sweepTime)
	defer cancel()
	swept, err := w.Garbage.Sweep(bounded)
	unfinished := bounded.Err() != nil && ctx.Err() == nil
	if unfinished {
		err = nil
	}
	return admin.GarbageSwept{
		Freed: admin.Amount{Chunks: swept.Chunks, Bytes: swept.Bytes}, Parts: swept.Parts, Waiting: swept.Waiting, Refused: swept.Refused, Unfinished: unfinished,
		InUse: swept.InUse,
	}, err
}

// HandleSkipGrace serves calls.SkipGrace. It is like HandleSweep, but first ends the grace period of all data that
// has been deleted so far.
func (w *Work) HandleSkipGrace(ctx context.Context, from layout.NodeID, _ struct{}) (admin.GarbageSwept, error) {
	if err := w.refuseDuringHold(ctx); err != nil {
		return admin.GarbageSwept{}, err
	}
	if _, err := w.cfg.Registry.Topology(ctx); err != nil { // a new leader may not have applied every acknowledged delete yet
		return admin.GarbageSwept{}, err
	}
	w.Garbage.SkipGrace()
	return w.HandleSweep(ctx, from, struct{}{})
}

// refuseDuringHold returns the error for an operator who wants to free chunks now, or nil if that is allowed.
func (w *Work) refuseDuringHold(ctx context.Context) error {
	err := w.cfg.Gate.MayFree(ctx)
	if holds.IsPlanned(err) || errors.Is(err, metadata.ErrOtherHistory) {
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	return err
}

// keepDuringHold wraps the function `needs`, which reports whether an orphan (a chunk that no record references)
// must be kept. During a hold, the returned function reports that every orphan must be kept. It calls `needs` even
// then, for its side effect: if a part's recorded chunks are gone, `needs` stores the part again from its orphans
// (see repair.Salvage).
func (w *Work) keepDuringHold(needs func(context.Context, chunkstore.Info) (bool, error)) func(context.Context, chunkstore.Info) (bool, error) {
	return func(ctx context.Context, info chunkstore.Info) (bool, error) {
		if needed, err := needs(ctx, info); needed || err != nil {
			return needed, err
		}
		err := w.cfg.Gate.MayFree(ctx)
		if holds.IsPlanned(err) {
			return true, nil
		}
		return err != nil, err // after an error, the scan tries again soon
	}
}

// HandleHold serves calls.Hold, which starts or ends a hold on this node. If the change releases the hold that
// follows a restore, HandleHold also starts the scans for orphans immediately.
func (w *Work) HandleHold(ctx context.Context, from layout.NodeID, change holds.Change) (struct{}, error) {
	_, err := w.cfg.Holds.Handle(ctx, from, change)
	if err == nil && change.Release {
		for _, d := range w.cfg.Drives.List() {
			d.Workers().Orphans.Wake()
		}
	}
	return struct{}{}, err
}
