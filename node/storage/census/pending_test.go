package census

import (
	"maps"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestPendingWorkIsThatOfLiveParts(t *testing.T) {
	t.Parallel()
	r, ctx := newRoutineRegistry(t), t.Context()
	r.fill(10)
	parts := map[string]metadata.Part{
		"skipped": r.newPart(0, routinePartSize, routineScheme, []uint8{2, 1, 0, 3, 4, 5}, 0b111110),
		"narrow":  r.newPart(0, routinePartSize, layout.Scheme{Data: 2, Parity: 2}, []uint8{4, 1, 2, 3}, 0b1111),
		"copies":  r.newPart(0, 100, layout.Scheme{Data: 1, Parity: 2}, []uint8{1, 2, 3}, 0b111),
	}
	for key, p := range parts {
		_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "b", Key: key, ID: layout.NewUploadID(), Part: p})
		r.must(err)
	}
	topology, _ := r.LocalTopology()
	tallies, err := r.PartTallies(ctx) // not read again: with a long garbage queue, tallies include deleted parts
	r.must(err)
	check := func(when string, want Pending) {
		t.Helper()
		got, err := countPending(r, topology.Groups, tallies)
		if err != nil || got.Narrow != want.Narrow || !maps.Equal(got.Skipped, want.Skipped) {
			t.Errorf("%s: %+v, %v; want %+v", when, got, err, want)
		}
	}
	both := Pending{Skipped: map[layout.DriveID]int64{{3}: 1}, Narrow: 1}
	check("at first", both)
	r.must(r.DeleteObject(ctx, "b", "skipped"))
	r.must(r.DeleteObject(ctx, "b", "narrow"))
	check("after the deletes", Pending{})
	r.must(r.Reindex(ctx))
	check("without the index", both)
}
