package census

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/object"
)

// randomPart returns a part that is empty, small enough to be stored as full copies, encoded as 2+2, or encoded
// with routineScheme. One of its chunks may be recorded as not durable.
func (r *routineRegistry) randomPart(rng *rand.Rand) metadata.Part {
	size, s := int64(layout.BlockSize+1+rng.IntN(1<<20)), routineScheme
	switch rng.IntN(8) {
	case 0:
		return r.newPart(0, 0, layout.Scheme{}, nil, 0)
	case 1, 2:
		size, s = int64(1+rng.IntN(layout.BlockSize)), layout.Scheme{Data: 1, Parity: 2}
	case 3:
		s = layout.Scheme{Data: 2, Parity: 2}
	}
	var slots []uint8
	for _, slot := range rng.Perm(6)[:s.Total()] {
		slots = append(slots, uint8(slot))
	}
	return r.newPart(rng.IntN(2), size, s, slots, (1<<s.Total()-1)&^(1<<rng.IntN(12)))
}

// randomChange writes or deletes a random object, or starts a multipart upload that it then aborts, completes or
// leaves open.
func (r *routineRegistry) randomChange(rng *rand.Rand) {
	ctx, key := r.t.Context(), routineKey(rng.IntN(30))
	switch rng.IntN(4) {
	case 0:
		if err := r.DeleteObject(ctx, "b", key); !errors.Is(err, metadata.ErrObjectNotFound) {
			r.must(err)
		}
	case 1:
		ref := metadata.UploadRef{Bucket: "b", Key: key, ID: layout.NewUploadID()}
		r.must(r.CreateUpload(ctx, metadata.Upload{UploadRef: ref}))
		for _, number := range []layout.PartNumber{1, 2, 2, 3} {
			p := r.randomPart(rng)
			p.Number = number
			r.must(r.CommitPart(ctx, ref, p))
		}
		switch rng.IntN(3) {
		case 0:
			r.must(r.AbortUpload(ctx, ref))
		case 1:
			_, err := r.CompleteUpload(ctx, metadata.CompleteUpload{UploadRef: ref, Parts: []metadata.CompletePart{{Number: 2}}})
			r.must(err)
		}
	default:
		_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "b", Key: key, ID: layout.NewUploadID(), Part: r.randomPart(rng)})
		r.must(err)
	}
}

// liveParts returns one tally for each part that is neither empty nor queued for garbage collection, and the
// number of all part rows. It reads the rows themselves, not the registry's index.
func (r *routineRegistry) liveParts() (live []layout.Tally, rows int) {
	discarded, err := object.ReadDiscards(r.Garbage)
	r.must(err)
	parts, err := r.AllParts(nil, 1<<20)
	r.must(err)
	for _, p := range parts {
		if !discarded.Has(p) && len(p.Layout.Slots) > 0 {
			live = append(live, layout.TallyOf(p.Layout))
		}
	}
	return live, len(parts)
}

// conclusions returns everything that the census and the safety checks of package plan compute from tallies.
func conclusions(t metadata.Topology, nodes []admin.Node, tallies []layout.Tally) []any {
	left := viewWithout(t.Groups, nodes, []layout.DriveID{{2}, {3}})
	census := layout.Census{}
	for _, tally := range tallies {
		census.Add(tally)
	}
	scan := backlogScan{view: left, own: map[layout.DriveID]chunkIndex{{4}: countedDrive{}}, leaving: map[layout.DriveID]bool{{5}: true}}
	work := scan.estimate(tallies)
	work.narrow = Progress{} // it goes by the average size of a tally's parts
	return []any{census.BySpare(left), plan.SlotBytes(tallies, t.Groups), work}
}

func TestCountsFromTheIndexEqualAScan(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		r, rng, ctx := newRoutineRegistry(t), rand.New(rand.NewPCG(seed, 36)), t.Context()
		topology, _ := r.LocalTopology()
		for round := range 12 {
			for range 25 {
				r.randomChange(rng)
			}
			switch round {
			case 4:
				r.freeAll()
			case 7:
				r.must(r.Reindex(ctx))
			case 9:
				complete, err := r.BuildIndex(ctx)
				if !complete || err != nil {
					t.Fatalf("building the index: %v, %v", complete, err)
				}
			}
			live, rows := r.liveParts()
			indexed, err := r.PartTallies(ctx)
			scanned, scanErr := r.ScanPartTallies(ctx)
			if err = errors.Join(err, scanErr); err != nil || !reflect.DeepEqual(indexed, scanned) {
				t.Fatalf("seed %d, round %d: the index has\n%v\nand a scan\n%v\n%v", seed, round, indexed, scanned, err)
			}
			if got, want := conclusions(topology, r.nodes, indexed), conclusions(topology, r.nodes, live); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, round %d: the index leads to\n%v\nand single parts to\n%v", seed, round, got, want)
			}
			if n, _, err := r.RowCounts(ctx); n.Parts != rows || err != nil {
				t.Fatalf("seed %d, round %d: %+v, %v; want %d parts", seed, round, n, err, rows)
			}
		}
		indexed, estimated, err := r.RowCounts(ctx)
		r.must(errors.Join(err, r.Reindex(ctx)))
		scanned, _, err := r.RowCounts(ctx)
		indexed.Internal, scanned.Internal, scanned.Memory = 0, 0, scanned.Memory-1 // ignore the rows of the index, and the record of the Reindex command that cleared it
		if indexed != scanned || estimated || err != nil {
			t.Errorf("seed %d: counters give %+v (estimated: %v), and a scan %+v, %v", seed, indexed, estimated, scanned, err)
		}
	}
}

// PartTallies subtracts only a limited number of the deleted parts in the garbage queue, and counts the rest as
// live. With a long queue, the tallies alone may therefore not prove that a stop is safe, because of a part that was
// already deleted. This errs on the safe side, and ends once the queue is shorter.
func TestALongQueueErrsTowardRefusing(t *testing.T) {
	t.Parallel()
	r, ctx := newRoutineRegistry(t), t.Context()
	r.fill(4096)
	thin := r.newPart(0, routinePartSize, routineScheme, []uint8{0, 1, 2, 3, 4, 5}, 0b111110)
	_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "b", Key: routineKey(4096), ID: layout.NewUploadID(), Part: thin})
	r.must(err)
	r.deleteOldest(4097)
	topology, _ := r.LocalTopology()
	expired, cancel := context.WithCancel(ctx) // leaves no time to examine parts
	cancel()
	problems := func(count plan.PartCounter) int {
		s, loss := r.safety(ctx, count), safety.Loss{Drives: []layout.DriveID{{2}, {3}}}
		if examined, err := s.Without(ctx, loss); !examined.AllReadable || err != nil {
			t.Errorf("with time to examine the parts: %+v, %v", examined, err)
		}
		outlook, err := s.Without(expired, loss)
		if r.must(err); outlook.Unchecked {
			return 1
		}
		return 0
	}
	got := map[string]int{
		"stop": problems(r.PartTallies),
		"out":  problems(plan.CounterFor(r, topology, layout.DriveID{2}, metadata.DriveOut)),
		"dead": problems(plan.CounterFor(r, topology, layout.DriveID{2}, metadata.DriveDead)), // this check scans the part records instead of the index
	}
	r.must(r.RecordAudit(ctx, metadata.AuditResult{Index: 1, IndexProblems: []string{"a wrong counter"}}))
	got["stop, after a failed audit"] = problems(r.PartTallies) // the index is no longer trusted, so the part records are scanned
	r.must(r.RecordAudit(ctx, metadata.AuditResult{Index: 2}))
	got["stop, after a clean audit"] = problems(r.PartTallies)
	r.freeAll()
	got["stop, once freed"] = problems(r.PartTallies)
	want := map[string]int{
		"stop": 1, "out": 1, "dead": 0, "stop, after a failed audit": 0, "stop, after a clean audit": 1, "stop, once freed": 0,
	}
	if !maps.Equal(got, want) {
		t.Errorf("problems: %v, want %v", got, want)
	}
}

// countedDrive is a fake drive that reports only its number of chunks.
type countedDrive struct {
	chunkIndex
	chunks int
}

func (d countedDrive) Usage() chunkstore.Usage { return chunkstore.Usage{Chunks: d.chunks} }

func TestBacklogOfALargeDriveIsEstimated(t *testing.T) {
	drive := layout.DriveID{1}
	view := &layout.View{Groups: []layout.Group{{Slots: []layout.DriveID{drive, {2}}}}}
	tallies := []layout.Tally{
		{Layout: layout.Layout{Slots: []uint8{0, 1}, Durable: 0b11}, Parts: 900, ChunkBytes: 9000},
		{Layout: layout.Layout{Slots: []uint8{0, 1}, Durable: 0b10}, Parts: 100, ChunkBytes: 1000},
	}
	for chunks, want := range map[int]int64{0: 10_000, 500: 5000, 900: 1000, 5000: 1000} {
		scan := backlogScan{view: view, own: map[layout.DriveID]chunkIndex{drive: countedDrive{chunks: chunks}}}
		if got := scan.estimate(tallies).heal.Left; got != want {
			t.Errorf("with %d chunks, %d bytes are left, want %d", chunks, got, want)
		}
	}
}

func TestTheHealingRateIgnoresTheIntervalInWhichWorkBegan(t *testing.T) {
	last := Progress{Left: 1000}
	for _, step := range []struct {
		done int64 // bytes done in an interval of ten seconds
		want float64
	}{{0, 0}, {10, 0}, {100, 10}, {0, 10}, {1, 10}} {
		next := Progress{Left: last.Left - step.done}
		if next.advance(last, step.done, 10); next.Rate != step.want {
			t.Errorf("with %d left, the rate is %v, want %v", next.Left, next.Rate, step.want)
		}
		last = next
	}
}
