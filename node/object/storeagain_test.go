package object

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

func TestAPartBelowItsQuorumWaitsForSpace(t *testing.T) {
	b := newDriveBench(t)
	body := bytes.Repeat([]byte("partstore"), 100_000)
	first, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(body), Size: int64(len(body))}, label{number: 1})
	if err != nil {
		t.Fatal(err)
	}
	first.Layout.Durable = 0b111100
	keepFree := func(bytes int64) {
		for _, d := range b.drives {
			d.KeepFree(bytes)
		}
	}
	keepFree(1 << 62)
	b.cfg.Recheck = func(context.Context) { keepFree(0) } // called when the first rewrite has failed

	again, err := b.reachQuorum(t.Context(), first)
	if err != nil || again.Layout.DurableCount() != len(b.drives) {
		t.Fatalf("reachQuorum = %b durable, %v", again.Layout.Durable, err)
	}
	r, err := b.openPiece(t.Context(), piece{part: again.Part, length: again.Size})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readPayload(r); err != nil || !bytes.Equal(got, body) {
		t.Errorf("it reads as %d bytes, %v", len(got), err)
	}
	for _, d := range b.drives {
		if _, err := d.Stat(t.Context(), layout.ChunkID{Attempt: first.Layout.Attempt, Index: 5}); !errors.Is(err, chunkstore.ErrNotFound) {
			t.Errorf("a chunk of the first attempt is still there: %v", err)
		}
	}
}
