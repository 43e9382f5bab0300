package object

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// unmovedParts is a registry in which no part has been re-encoded.
type unmovedParts struct{ Registry }

func (unmovedParts) PartRows(layout.UploadID, int, int) ([]metadata.Part, error) { return nil, nil }

func readRange(t *testing.T, o *Reader, offset, length int) ([]byte, error) {
	r, err := o.Range(t.Context(), int64(offset), int64(length))
	if err != nil {
		return nil, err
	}
	got, err := io.ReadAll(r)
	return got, errors.Join(err, r.Close())
}

// countRequests counts the requests that the drives get from now on.
func (b *driveBench) countRequests() *atomic.Int64 {
	requests, find := new(atomic.Int64), b.cfg.Holders.Drive
	b.cfg.Holders.Drive = func(id layout.DriveID) (chunkstore.Store, error) {
		requests.Add(1)
		return find(id)
	}
	return requests
}

// The sizes lie on both sides of a shard, an encrypted block and a stripe.
func TestRangesOfSmallAndLargePartsSurviveLostDrives(t *testing.T) {
	t.Parallel()
	const block, stripe = layout.BlockSize, 4 * layout.BlockSize
	edges := []int{1, 2, 3, 4, 5, 4096, 4097, block - 16, block, block + 1, stripe - 65, stripe - 64, stripe - 63, stripe, stripe + 1}
	rnd := testrand.New(t)
	for _, key := range []*CustomerKey{nil, &testCustomerKey} {
		b, memory, sizes := newDriveBench(t), shares.New(32<<20), slices.Clone(edges)
		b.cfg.Engine = erasure.New(erasure.Config{Memory: memory, Hedge: time.Hour, Stall: time.Hour})
		t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
		for range 300 {
			sizes = append(sizes, 1+rnd.IntN(3000))
		}
		rnd.Shuffle(len(sizes), func(i, j int) { sizes[i], sizes[j] = sizes[j], sizes[i] })
		o, body := b.newObject(t, rnd, key, sizes...)
		drives := b.cfg.Holders.View().Drives
		for round := range 40 {
			if round == 20 { // batches are then smaller
				memory.Lease(shares.With(t.Context(), shares.Client{User: "usr-other"}, nil)).Try(17 << 20)
			}
			lost := rnd.Perm(len(b.drives))[:round%3]
			for i, d := range b.drives {
				gone := slices.Contains(lost, i)
				d.gone.Store(gone)
				drives[d.ID()] = layout.DriveStatus{ID: d.ID(), Alive: !gone || rnd.IntN(2) == 0}
			}
			from := rnd.IntN(len(body))
			want := body[from:][:1+rnd.IntN(len(body)-from)]
			if got, err := readRange(t, o, from, len(want)); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("range %d+%d without drives %v: %d bytes, %v", from, len(want), lost, len(got), err)
			}
			_ = b.cfg.Engine.Close() // waits for abandoned reads, which look at the view
		}
	}
}

func TestSmallPartsShareTheirRequests(t *testing.T) {
	t.Parallel()
	for _, parts := range []int{64, 640} {
		b := newDriveBench(t)
		o, body := b.newObject(t, testrand.New(t), nil, slices.Repeat([]int{4096}, parts)...)
		requests := b.countRequests()
		for _, state := range []string{"all drives", "a drive that is known to be down"} {
			requests.Store(0)
			got, err := readRange(t, o, 0, len(body))
			if batches := int64(1 + parts/chunkstore.MaxFirstBlocks); err != nil || !bytes.Equal(got, body) || requests.Load() > 6*batches {
				t.Errorf("%d parts, %s: %d bytes with %d requests: %v", parts, state, len(got), requests.Load(), err)
			}
			b.drives[0].gone.Store(true)
			b.cfg.Holders.View().Drives[b.drives[0].ID()] = layout.DriveStatus{}
		}
	}
}

func TestALostSmallPartEndsTheReadWithAnError(t *testing.T) {
	t.Parallel()
	b := newDriveBench(t)
	b.cfg.Registry = unmovedParts{}
	o, body := b.newObject(t, testrand.New(t), nil, slices.Repeat([]int{100}, 10)...)
	lost := o.nth(7).Parts[0].Layout
	for i, slot := range lost.Slots[:3] {
		if err := b.drives[slot].Delete(t.Context(), lost.Chunk(i)); err != nil {
			t.Fatal(err)
		}
	}
	for from, want := range map[int][]byte{0: body[:600], 600: nil} {
		if got, err := readRange(t, o, from, len(body)-from); !errors.Is(err, erasure.ErrTooFewShards) || !bytes.Equal(got, want) {
			t.Errorf("from %d: %d bytes, %v", from, len(got), err)
		}
	}
}

type frozenDrive struct{ chunkstore.Store }

func (frozenDrive) Open(ctx context.Context, _ layout.ChunkID, _, _ int64) (chunkstore.Reader, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAFrozenDriveDelaysSmallPartsOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newDriveBench(t)
		b.cfg.Engine = erasure.New(erasure.Config{Hedge: time.Second})
		t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
		o, body := b.newObject(t, testrand.New(t), nil, slices.Repeat([]int{100}, 400)...)
		find := b.cfg.Holders.Drive
		b.cfg.Holders.Drive = func(id layout.DriveID) (chunkstore.Store, error) {
			if id == b.drives[0].ID() {
				return frozenDrive{}, nil
			}
			return find(id)
		}
		began := time.Now()
		if got, err := readRange(t, o, 0, len(body)); err != nil || !bytes.Equal(got, body) || time.Since(began) > 7*time.Second {
			t.Errorf("%d bytes after %v: %v", len(got), time.Since(began), err)
		}
	})
}
