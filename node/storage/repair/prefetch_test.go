package repair

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// openedStore calls a function whenever an existing chunk is opened.
type openedStore struct {
	chunkstore.Replacer
	opened func(layout.ChunkID) error
}

func (s openedStore) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	if _, found := s.Size(id); found {
		if err := s.opened(id); err != nil {
			return nil, err
		}
	}
	return s.Replacer.Open(ctx, id, first, count)
}

func TestExactlyTheChunksThatAreReadArePrefetched(t *testing.T) {
	r := testrand.New(t)
	for _, clients := range []Clients{{}, slowedClients} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			const parts = 2*MaxPrefetchChunks + 10
			for range parts {
				b.lose(b.put(r, 100), 5, false)
			}
			var mu sync.Mutex
			read, named := map[layout.ChunkID]layout.DriveID{}, map[layout.ChunkID]layout.DriveID{}
			for i, s := range b.stores[:5] {
				s.Replacer = openedStore{s.Replacer, func(id layout.ChunkID) error {
					mu.Lock()
					defer mu.Unlock()
					read[id] = driveID(i)
					return nil
				}}
			}
			h := b.healer(5)
			h.cfg.Clients = always(clients)
			h.cfg.Prefetch = func(_ context.Context, drive layout.DriveID, ids []layout.ChunkID) error {
				mu.Lock()
				defer mu.Unlock()
				for _, id := range ids {
					named[id] = drive
				}
				if len(ids) > MaxPrefetchChunks {
					t.Errorf("a batch of %d chunks", len(ids))
				}
				return chunkstore.ErrUnavailable // healing must continue although prefetching fails
			}
			if healed, err := h.Sweep(t.Context()); err != nil || healed.Rebuilt != parts {
				t.Fatalf("%+v, %v", healed, err)
			}
			if clients == slowedClients {
				clear(read) // expect no prefetching, which would slow the clients further
			}
			if !maps.Equal(read, named) {
				t.Errorf("clients %+v: %d chunks prefetched, want %d", clients, len(named), len(read))
			}
		})
	}
}

func TestRebuiltChunksAreReadBackOnceOneWasBad(t *testing.T) {
	r := testrand.New(t)
	const parts = 2 * readBackEvery
	for result, want := range map[error]int{nil: 2, chunkstore.ErrCorrupt: parts} {
		b := newHealBench(t)
		for range parts {
			b.lose(b.put(r, 100), 5, false)
		}
		b.policy.AtOnce = 1
		reads := 0
		b.stores[5].Replacer = openedStore{b.stores[5].Replacer, func(layout.ChunkID) error {
			reads++
			return result
		}}
		if healed := b.sweep(5); reads != want || (healed.Left == parts) != (result != nil) {
			t.Errorf("reads return %v: %d chunks read back, want %d; %+v", result, reads, want, healed)
		}
	}
}
