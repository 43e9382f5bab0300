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
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/holds"
	"github.com/partstore/partstore/node/repair"
)

// chunkHolders reaches the stores of the cluster for node/repair.
type chunkHolders struct{ *Work }

// Holder implements repair.Stores.
// It returns the store that must delete chunk i of a discarded part, or zero if none
// must. An old group ends only when its garbage is gone, so it does not wait for an offline
// store that the cluster has given up or, under scheme 1+0, no longer uses. If that store
// returns, its orphan sweep frees the chunks.
func (w chunkHolders) Holder(l layout.Layout, i int) (layout.StoreID, bool) {
	store, known := w.cfg.View.Holders.ID(l, i)
	view := w.cfg.View.Current()
	if g, _ := view.GroupOf(l); !known || !g.Old || view.Stores[store].Alive {
		return store, known
	}
	if t, _ := w.cfg.Registry.LocalTopology(); t.Scheme() == layout.SingleCopy || t.Duty(store).State >= metadata.DutyOut {
		return layout.StoreID{}, true
	}
	return store, true
}

// dropRequest asks a node to delete chunks of a store; the answer has a
// dropReply.
type dropRequest struct {
	Store  layout.StoreID `json:"store"`
	Chunks []dropChunk    `json:"chunks"`
}

type dropChunk struct {
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
	Bytes   int64            `json:"bytes"`
}

type dropReply struct {
	Gone []bool `json:"gone"` // by chunk
}

// Drop implements repair.Stores.
func (w chunkHolders) Drop(ctx context.Context, store layout.StoreID, chunks []repair.Chunk) ([]bool, error) {
	if s, ours := w.cfg.Drives.Get(store); ours {
		return w.drop(ctx, s, chunks), ctx.Err()
	}
	state, ok := w.cfg.View.Current().Stores[store]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", store, chunkstore.ErrUnavailable)
	}
	req := dropRequest{Store: store, Chunks: make([]dropChunk, len(chunks))}
	for i, chunk := range chunks {
		req.Chunks[i] = dropChunk{chunk.ID.Attempt, chunk.ID.Index, chunk.Bytes}
	}
	reply, err := calls.Ask[dropReply](ctx, w.cfg.Calls, state.Node, calls.Drop, req)
	return reply.Gone, err
}

func (w *Work) HandleDrop(ctx context.Context, _ layout.NodeID, req dropRequest) (dropReply, error) {
	s, ours := w.cfg.Drives.Get(req.Store)
	if !ours {
		return dropReply{}, fmt.Errorf("drive %s is not on this node: %w", req.Store, chunkstore.ErrUnavailable)
	}
	chunks := make([]repair.Chunk, len(req.Chunks))
	for i, c := range req.Chunks {
		chunks[i] = repair.Chunk{ID: layout.ChunkID{Attempt: c.Attempt, Index: c.Index}, Bytes: c.Bytes}
	}
	return dropReply{w.drop(ctx, s, chunks)}, nil
}

// drop deletes chunks of a store of this node and says which are gone.
func (w *Work) drop(ctx context.Context, s *drives.Drive, chunks []repair.Chunk) []bool {
	gone := make([]bool, len(chunks))
	if err := errors.Join(w.cfg.Member.Diverged(), w.cfg.Holds.Reason()); err != nil { // whoever leads may not know yet
		w.cfg.Logger.Info("garbage collection is on hold", "err", err)
		return gone
	}
	ids := make([]layout.ChunkID, len(chunks))
	for i, c := range chunks {
		ids[i] = c.ID
	}
	var failed error
	for i, err := range s.DeleteAll(ctx, ids) {
		if gone[i] = err == nil || errors.Is(err, chunkstore.ErrNotFound); !gone[i] {
			failed = err
		}
		if err == nil {
			s.Freed.Add(chunks[i].Bytes)
		}
	}
	if failed != nil {
		w.cfg.Logger.Warn("cannot delete garbage; will retry", "store", s.ID(), "err", failed)
	}
	return gone
}

// OwnGarbage is what of the garbage queue lies on this node's stores.
func (w *Work) OwnGarbage() (all repair.Amount) {
	survey, err := w.Garbage.RecentSurvey()
	for _, s := range w.cfg.Drives.List() {
		if own := survey.Stores[s.ID()]; err == nil && own != nil {
			all.Chunks, all.Bytes = all.Chunks+own.Chunks, all.Bytes+own.Bytes
		}
	}
	return all
}

// garbageQueue lets grace periods pass while the registry is idle.
type garbageQueue struct{ *metadata.Raft }

func (q garbageQueue) Now() layout.RegistryTime { return q.RunningTime() }

// sweepTime bounds a sweep that somebody waits for; the next one goes on where
// it ended.
const sweepTime = 3 * time.Second

func (w *Work) HandleSweep(ctx context.Context, _ layout.NodeID, _ struct{}) (admin.GarbageSwept, error) {
	if err := w.cfg.Holds.Reason(); err != nil {
		return admin.GarbageSwept{}, fmt.Errorf("%w: %w", admin.ErrRefused, err)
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
	}, err
}

// keptOrphan has salvage check each orphan as usual, and keeps the others too during a hold.
func (w *Work) keptOrphan(needs func(context.Context, chunkstore.Info) (bool, error)) func(context.Context, chunkstore.Info) (bool, error) {
	return func(ctx context.Context, info chunkstore.Info) (bool, error) {
		needed, err := needs(ctx, info)
		return needed || w.cfg.Holds.Active(), err
	}
}

// HandleHold serves calls.Hold. After a release, it starts the orphan scans at once.
func (w *Work) HandleHold(ctx context.Context, from layout.NodeID, change holds.Change) (struct{}, error) {
	_, err := w.cfg.Holds.Handle(ctx, from, change)
	if err == nil && change.Release {
		for _, s := range w.cfg.Drives.List() {
			s.Workers().Orphans.Wake()
		}
	}
	return struct{}{}, err
}

// orphanRecords says of no chunk that it may go while somebody may have its record.
type orphanRecords struct {
	*metadata.Raft
	split func() error
}

// Collectable implements repair.Records.
func (r orphanRecords) Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	if err := r.split(); err != nil {
		return nil, err
	}
	return r.Raft.Collectable(ctx, attempts)
}
