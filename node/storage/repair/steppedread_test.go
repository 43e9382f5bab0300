package repair

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// rangeStore records whether a single read requested more than stepBlocks blocks.
type rangeStore struct {
	chunkstore.Replacer
	long *atomic.Bool
}

func (s rangeStore) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	if count < 0 || count > stepBlocks {
		s.long.Store(true)
	}
	return s.Replacer.Open(ctx, id, first, count)
}

func TestChunksAreReadInShortStepsBesideClients(t *testing.T) {
	r := testrand.New(t)
	for _, tc := range []struct {
		clients Clients
		copied  int
	}{{Clients{}, 0}, {slowedClients, 0}, {slowedClients, 2}} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			b.put(r, 4*2*stepBlocks*layout.BlockSize)
			b.put(r, 4*stepBlocks*layout.BlockSize+100)
			var long atomic.Bool
			for _, s := range b.stores {
				s.Replacer = rangeStore{s.Replacer, &long}
			}
			b.move(2).offline.Store(tc.copied == 0)
			h := b.healer(2)
			h.cfg.Clients = always(tc.clients)
			healed, err := h.Sweep(t.Context())
			if err != nil || healed.Rebuilt != 2 || healed.Copied != tc.copied || long.Load() == (tc.clients == slowedClients) {
				t.Errorf("%+v: %+v, %v; long reads: %t", tc, healed, err, long.Load())
			}
			b.checkWhole(r)
		})
	}
}
