package object

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// If the registry refuses a part because its slots were reassigned to other drives during the write, the part is
// rewritten from its chunks, without help from the client. The chunks of the first attempt are deleted.
func TestAPartIsRewrittenWhenItsSlotsMoved(t *testing.T) {
	for _, key := range []*CustomerKey{nil, {1, 2, 3}} {
		b := newDriveBench(t)
		body := bytes.Repeat([]byte("partstore"), 100_000)
		first, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(body), Size: int64(len(body)), Key: key}, label{number: 1})
		if err != nil {
			t.Fatal(err)
		}
		before := b.cfg.Holders.View()
		moved := *before
		moved.Groups = slices.Clone(before.Groups)
		slots := slices.Clone(before.Groups[0].Slots)
		slots[0], slots[1], slots[2] = slots[1], slots[2], slots[0]
		moved.Groups[0].Slots = slots
		b.cfg.Holders.View = func() *layout.View { return &moved }

		var recorded metadata.Part
		proposals, renewed := 0, 0
		err = b.record(t.Context(), first, func(p metadata.Part) error {
			if proposals++; proposals < 3 {
				return metadata.ErrSlotsMoved
			}
			recorded = p
			return nil
		}, func(*label) error { renewed++; return nil })
		if err != nil || proposals != 3 || renewed != 2 || recorded.Layout.Attempt == first.Layout.Attempt || recorded.ETag != first.ETag || recorded.Size != first.Size {
			t.Fatalf("after %d proposals, %d under another name: %+v, %v; was %+v", proposals, renewed, recorded, err, first.Part)
		}
		r, err := b.openPiece(t.Context(), piece{part: recorded, length: recorded.Size, key: key})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readPayload(r); err != nil || !bytes.Equal(got, body) {
			t.Errorf("it reads as %d bytes, %v", len(got), err)
		}
		for i := range first.Layout.Slots {
			for _, d := range b.drives {
				if _, err := d.Open(t.Context(), first.Layout.Chunk(i), 0, 1); !errors.Is(err, chunkstore.ErrNotFound) {
					t.Errorf("chunk %d of the first attempt is there still: %v", i, err)
				}
			}
		}
	}
}

// If a part cannot be rewritten, the write fails with the registry's original error.
func TestAPartWhoseChunksAreGoneIsRefused(t *testing.T) {
	b := newDriveBench(t)
	first, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(make([]byte, 100_000)), Size: 100_000}, label{number: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range b.drives {
		d.gone.Store(true)
	}
	proposals := 0
	err = b.record(t.Context(), first, func(metadata.Part) error { proposals++; return metadata.ErrSlotsMoved }, sameOwner)
	if !errors.Is(err, metadata.ErrSlotsMoved) || proposals != 1 {
		t.Errorf("after %d proposals: %v", proposals, err)
	}
}

// Chunks may be deleted only after a final refusal, when the registry cannot accept a delayed duplicate of the
// command either.
func TestOnlyFinalRefusalsFreeChunks(t *testing.T) {
	b := newDriveBench(t)
	for refusal, final := range map[error]bool{
		metadata.ErrLockNotEnabled: true, metadata.ErrRetentionPast: true, metadata.ErrVersioned: true, metadata.ErrBucketRestoring: true,
		metadata.ErrUnavailable: false, metadata.ErrNotYet: false, context.DeadlineExceeded: false,
	} {
		part, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(make([]byte, 1000)), Size: 1000}, label{})
		if err != nil {
			t.Fatal(err)
		}
		if err := b.record(t.Context(), part, func(metadata.Part) error { return refusal }, sameOwner); !errors.Is(err, refusal) {
			t.Errorf("got %v, want %v", err, refusal)
		}
		r, err := b.openPiece(t.Context(), piece{part: part.Part, length: part.Size})
		if err == nil {
			_, err = readPayload(r)
		}
		if freed := err != nil; freed != final {
			t.Errorf("reading the chunks after %q: %v", refusal, err)
		}
	}
}
