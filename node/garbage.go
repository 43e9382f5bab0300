package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/repair"
)

// freedCounts is what was freed on a store since its node started.
type freedCounts struct{ chunks, bytes atomic.Int64 }

func (f *freedCounts) add(bytes int64) {
	f.chunks.Add(1)
	f.bytes.Add(max(0, bytes))
}

func (f *freedCounts) amount() admin.Amount {
	return admin.Amount{Chunks: int(f.chunks.Load()), Bytes: f.bytes.Load()}
}

// freed is what was freed on this node's stores since it started.
func (n *Node) freed() (all admin.Amount) {
	for _, s := range n.ownStores() {
		one := s.freed.amount()
		all.Chunks, all.Bytes = all.Chunks+one.Chunks, all.Bytes+one.Bytes
	}
	return all
}

// chunkHolders reaches the stores of the cluster for node/repair.
type chunkHolders struct{ n *Node }

// Holder implements repair.Stores.
// It returns the store that must delete chunk i of a discarded part, or zero if none
// must. An old group ends only when its garbage is gone, so it does not wait for an offline
// store that the cluster has given up or, under scheme 1+0, no longer uses. If that store
// returns, its orphan sweep frees the chunks.
func (c chunkHolders) Holder(l layout.Layout, i int) (layout.StoreID, bool) {
	store, known := c.n.holders.ID(l, i)
	view := c.n.currentView()
	if g, _ := view.GroupOf(l); !known || !g.Old || view.Stores[store].Alive {
		return store, known
	}
	if t, _ := c.n.registry.LocalTopology(); t.Scheme() == layout.SingleCopy || t.Duty(store).State >= metadata.DutyOut {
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
func (c chunkHolders) Drop(ctx context.Context, store layout.StoreID, chunks []repair.Chunk) ([]bool, error) {
	if s, ours := c.n.localStore(store); ours {
		return c.n.drop(ctx, s, chunks), ctx.Err()
	}
	state, ok := c.n.currentView().Stores[store]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", store, chunkstore.ErrUnavailable)
	}
	req := dropRequest{Store: store, Chunks: make([]dropChunk, len(chunks))}
	for i, chunk := range chunks {
		req.Chunks[i] = dropChunk{chunk.ID.Attempt, chunk.ID.Index, chunk.Bytes}
	}
	reply, err := ask[dropReply](ctx, c.n, state.Node, serviceDrop, req)
	return reply.Gone, err
}

func (n *Node) handleDrop(ctx context.Context, _ layout.NodeID, req dropRequest) (dropReply, error) {
	s, ours := n.localStore(req.Store)
	if !ours {
		return dropReply{}, fmt.Errorf("drive %s is not on this node: %w", req.Store, chunkstore.ErrUnavailable)
	}
	chunks := make([]repair.Chunk, len(req.Chunks))
	for i, c := range req.Chunks {
		chunks[i] = repair.Chunk{ID: layout.ChunkID{Attempt: c.Attempt, Index: c.Index}, Bytes: c.Bytes}
	}
	return dropReply{n.drop(ctx, s, chunks)}, nil
}

// drop deletes chunks of a store of this node and says which are gone.
func (n *Node) drop(ctx context.Context, s *localStore, chunks []repair.Chunk) []bool {
	gone := make([]bool, len(chunks))
	if err := errors.Join(n.split(), n.chunksHeld()); err != nil { // whoever leads may not know yet
		n.log.Info("garbage collection is on hold", "err", err)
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
			s.freed.add(chunks[i].Bytes)
		}
	}
	if failed != nil {
		n.log.Warn("cannot delete garbage; will retry", "store", s.ID(), "err", failed)
	}
	return gone
}

// ownGarbage is what of the garbage queue lies on this node's stores.
func (n *Node) ownGarbage() (all repair.Amount) {
	if !n.isOpen() {
		return all
	}
	survey, err := n.garbage.RecentSurvey()
	for _, s := range n.stores.open() {
		if own := survey.Stores[s.ID()]; err == nil && own != nil {
			all.Chunks, all.Bytes = all.Chunks+own.Chunks, all.Bytes+own.Bytes
		}
	}
	return all
}

// garbageQueue lets grace periods pass while the registry is idle.
type garbageQueue struct{ *metadata.Raft }

func (q garbageQueue) Now() layout.RegistryTime { return q.RunningTime() }
