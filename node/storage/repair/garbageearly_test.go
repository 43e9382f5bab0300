package repair

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// attemptQueue is a queue of single parts on one drive. A record still references attempt 2, and the drive keeps attempt 3.
type attemptQueue struct {
	Queue
	entries []metadata.Garbage
	asked   []byte // the attempts that the drive was asked to delete
}

func (q *attemptQueue) Now() layout.RegistryTime { return 5 }
func (q *attemptQueue) Holder(layout.Layout, int) (layout.DriveID, bool) {
	return layout.DriveID{1}, true
}

func (q *attemptQueue) Garbage(after *metadata.Garbage, _ int) ([]metadata.Garbage, error) {
	return slices.DeleteFunc(slices.Clone(q.entries), func(g metadata.Garbage) bool { return !idOf(g).after(idOf(*after)) }), nil
}

func (q *attemptQueue) StillNamed(_ context.Context, entries []metadata.Garbage) (named []bool, _ error) {
	for _, g := range entries {
		named = append(named, g.Sequence == 2)
	}
	return named, nil
}

func (q *attemptQueue) FreeGarbage(_ context.Context, freed []metadata.FreedGarbage) error {
	for _, f := range freed {
		q.entries = slices.DeleteFunc(q.entries, func(g metadata.Garbage) bool { return g.Sequence == f.Sequence })
	}
	return nil
}

func (q *attemptQueue) Drop(_ context.Context, _ layout.DriveID, chunks []Chunk) (gone []bool, _ error) {
	for _, c := range chunks {
		q.asked = append(q.asked, c.ID.Attempt[0])
		gone = append(gone, c.ID.Attempt[0] != 3)
	}
	return gone, nil
}

func TestFreeAttemptsLeavesOtherGarbage(t *testing.T) {
	q := &attemptQueue{}
	for i := range byte(5) {
		l := layout.Layout{Attempt: layout.AttemptID{i}, Scheme: layout.SingleCopy, Size: 1, Slots: []uint8{0}}
		q.entries = append(q.entries, metadata.Garbage{Since: 5, Sequence: uint64(i), Part: &metadata.Part{Layout: l}})
	}
	cfg := CollectorConfig{Queue: q, Drives: q, Logger: slog.New(slog.DiscardHandler)}
	left, err := FreeAttempts(t.Context(), cfg, map[layout.AttemptID]bool{{0}: true, {2}: true, {3}: true, {9}: true}, 5)
	if err != nil || !maps.Equal(left, map[layout.AttemptID]bool{{2}: true, {3}: true}) {
		t.Errorf("left %v, %v", left, err)
	}
	if !slices.Equal(q.asked, []byte{0, 3}) || len(q.entries) != 4 {
		t.Errorf("asked to delete %v, and %d entries are left", q.asked, len(q.entries))
	}
}

func (*attemptQueue) IndexStatus() (metadata.IndexStatus, error) { return metadata.IndexStatus{}, nil }
