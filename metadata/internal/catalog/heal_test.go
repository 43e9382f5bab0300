package catalog

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// recorded applies a RecordDurable command for the chunks, and reports for each whether its part record now lists
// it as durable.
func (b *bench) recorded(chunks ...maintenance.DurableChunk) (recorded []bool) {
	b.t.Helper()
	payload := b.must(&maintenance.RecordDurable{Chunks: chunks}).Payload
	err := codec.Decode(payload, func(c *codec.Coder) {
		codec.List(c, &recorded, maintenance.MaxDurableChunks, func(b *bool, c *codec.Coder) { c.Bool(b) })
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return recorded
}

func (b *bench) durable(ref objects.UploadRef, n layout.PartNumber) uint32 {
	b.t.Helper()
	var p objects.Part
	if err := txn.Find(b.DB, objects.PartKey(ref.ID, n), p.Code, txn.ErrPartNotFound); err != nil {
		b.t.Fatal(err)
	}
	return p.Layout.Durable
}

// A healed chunk is added to a part record only if the record still describes the same attempt. Nothing else in
// the record changes.
func TestRecordGainsTheChunkThatWasHealed(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	p := testPart(0, txn.MinPartSize, b.attempt(1))
	p.Layout.Durable = 0b011111
	b.must(commitOf(ref, p))
	epoch := b.Groups[p.Layout.Group].Epoch
	chunk := func(change func(*maintenance.DurableChunk)) maintenance.DurableChunk {
		d := maintenance.DurableChunk{PartRef: objects.PartRef{Upload: ref.ID, Number: 0, Attempt: p.Layout.Attempt}, Epoch: epoch, Index: 5}
		change(&d)
		return d
	}
	got := b.recorded(
		chunk(func(d *maintenance.DurableChunk) { d.Attempt = b.attempt(2) }),
		chunk(func(d *maintenance.DurableChunk) { d.Epoch++ }),
		chunk(func(d *maintenance.DurableChunk) { d.Index = 6 }),
		chunk(func(d *maintenance.DurableChunk) { d.Number = 1 }),
		chunk(func(d *maintenance.DurableChunk) { d.Upload = testUpload(9) }),
	)
	if slices.Contains(got, true) || b.durable(ref, 0) != 0b011111 {
		t.Fatalf("recorded %v: %06b", got, b.durable(ref, 0))
	}
	for range 2 {
		if got := b.recorded(chunk(func(*maintenance.DurableChunk) {})); !got[0] || b.durable(ref, 0) != 0b111111 {
			t.Fatalf("recorded %v: %06b", got, b.durable(ref, 0))
		}
	}
	b.must(commitOf(ref, p)) // a delayed duplicate does not remove the healed chunk
	if b.durable(ref, 0) != 0b111111 {
		t.Error("a repeated commit took a healed chunk off the record")
	}
}

func TestAllPartsAreListedOnce(t *testing.T) {
	b := newVariedBench(t)
	want := b.rows(txn.RowPart)
	for _, limit := range []int{1, 2, 100} {
		seen := map[objects.PartRef]bool{}
		var last *maintenance.OwnedPart
		for {
			page, err := maintenance.AllParts(b.DB, last, limit)
			if err != nil || len(page) > limit {
				t.Fatalf("%d rows, %v", len(page), err)
			}
			if len(page) == 0 {
				break
			}
			for _, p := range page {
				seen[objects.PartRef{Upload: p.Upload, Number: p.Number, Attempt: p.Layout.Attempt}] = true
			}
			last = &page[len(page)-1]
		}
		if len(seen) != want {
			t.Errorf("%d parts by %d, want %d", len(seen), limit, want)
		}
	}
}

// Recording healed chunks between other commands must not change their results. It may only change which chunks
// are durable.
func TestHealingInterleavedWithOtherCommands(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	r := testrand.New(t)
	plain, healed := newStockedBench(t), newStockedBench(t)
	g := &generator{Rand: r}
	for step := range 2000 {
		cmd := g.command()
		want := plain.apply(cmd)[0]
		if got := healed.apply(cmd)[0]; got.Code != want.Code {
			t.Fatalf("step %d: %T = %v, want %v", step, cmd, got.Err(), want.Err())
		}
		if c, ok := cmd.(*objects.CommitPart); ok {
			healed.recorded(maintenance.DurableChunk{
				PartRef: objects.PartRef{Upload: c.Upload, Number: c.Part.Number, Attempt: c.Part.Layout.Attempt},
				Epoch:   1, Index: uint8(r.IntN(7)),
			})
		}
	}
	if report, err := verifyBytes(backupOf(t, healed)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
	if plain.rows(txn.RowPart) != healed.rows(txn.RowPart) || plain.rows(txn.RowGarbage) != healed.rows(txn.RowGarbage) {
		t.Error("healing changed which parts there are")
	}
}
