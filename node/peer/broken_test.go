package peer_test

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/peer"
)

// TestCutConnectionCommitsNothing breaks the connection at increasing offsets in a chunk write. The chunk may be
// committed only if its last byte was sent.
func TestCutConnectionCommitsNothing(t *testing.T) {
	for _, blocks := range []int{1, 2, 7} {
		id := chunkstoretest.ID(blocks)
		content := chunkstoretest.Content(id, blocks*layout.BlockSize)
		total := wireSize(t, id, content)
		for limit := int64(1); limit <= total; limit += max(1, (total-limit)/3) {
			store := newWatched(chunkstore.NewMemory())
			cut := &wire{limit: limit}
			c := clientTo(t, serverOf(t, store), func(cfg *peer.ClientConfig) { cfg.Dial = cut.dial })
			err := chunkstoretest.Write(t.Context(), c.Drive(serverID, driveID), id, nil, content)
			if whole := limit == total; (err == nil) != whole {
				t.Errorf("%d blocks, cut after %d of %d bytes: %v", blocks, limit, total, err)
			}
			if err == nil {
				continue
			}
			if !errors.Is(err, chunkstore.ErrUnavailable) {
				t.Errorf("%d blocks, cut after %d bytes: %v, want %v", blocks, limit, err, chunkstore.ErrUnavailable)
			}
			// If the server created the chunk, it must abort it.
			testwait.Until(t, "every chunk is aborted", func() bool { return store.created.Load() == store.aborted.Load() })
			if n := store.committed.Load(); n != 0 {
				t.Errorf("%d blocks, cut after %d of %d bytes: %d committed", blocks, limit, total, n)
			}
		}
	}
}

// wireSize returns how many bytes the client sends to write a chunk.
func wireSize(t *testing.T, id layout.ChunkID, content []byte) int64 {
	t.Helper()
	count := &wire{limit: 1 << 40}
	c := clientTo(t, serverOf(t, chunkstore.NewMemory()), func(cfg *peer.ClientConfig) { cfg.Dial = count.dial })
	if err := chunkstoretest.Write(t.Context(), c.Drive(serverID, driveID), id, nil, content); err != nil {
		t.Fatal(err)
	}
	return 1<<40 - count.conns[0].left.Load()
}

func TestAbortReachesThePeer(t *testing.T) {
	store := newWatched(chunkstore.NewMemory())
	s := clientTo(t, serverOf(t, store), nil).Drive(serverID, driveID)
	w, err := s.Create(t.Context(), chunkstoretest.ID(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	for range 30 {
		if err := w.WriteBlock(make([]byte, layout.BlockSize)); err != nil {
			t.Fatal(err)
		}
	}
	w.Abort()
	<-store.ended
	if store.aborted.Load() != 1 || store.committed.Load() != 0 {
		t.Errorf("%d aborted, %d committed", store.aborted.Load(), store.committed.Load())
	}
}

func TestRefusalComesEarly(t *testing.T) {
	for _, want := range []error{chunkstore.ErrFull, chunkstore.ErrFenced, chunkstore.ErrExists} {
		store := newWatched(chunkstore.NewMemory())
		store.refuse = want
		s := clientTo(t, serverOf(t, store), nil).Drive(serverID, driveID)
		// endlessWrite never commits, so the error must come from WriteBlock.
		if err := endlessWrite(t.Context(), s); !errors.Is(err, want) {
			t.Errorf("long write = %v, want %v", err, want)
		}
	}
}
