package status

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestPartsExplainTheSpace(t *testing.T) {
	tally := func(data, parity uint8, bytes int64) []layout.Tally {
		l := layout.Layout{Slots: make([]uint8, data+parity), Durable: 1<<(data+parity) - 1}
		return []layout.Tally{{Layout: l, Bytes: bytes, ChunkBytes: bytes / int64(data)}}
	}
	groups := make([]layout.Group, 2)
	groups[1].AwaitsData = true
	inBackup := tally(2, 1, 100)
	inBackup[0].Layout.Group = 1
	for name, tc := range map[string]struct {
		parts layout.Occupancy
		want  admin.SpaceUsage
	}{
		"mixed schemes": {layout.Occupancy{Recorded: append(tally(4, 2, 80), tally(1, 2, 20)...)}, admin.SpaceUsage{ParityBytes: 80}},
		"hidden upload": {layout.Occupancy{Recorded: tally(2, 1, 140)}, admin.SpaceUsage{WritingBytes: 40, ParityBytes: 70}},
		"not restored":  {layout.Occupancy{Recorded: inBackup}, admin.SpaceUsage{SharedBytes: 100}},
		"long queue": {
			layout.Occupancy{Recorded: tally(2, 1, 1000), Deleted: tally(2, 1, 10), MoreDeleted: true},
			admin.SpaceUsage{ParityBytes: 50, FreeingBytes: 1350, Estimated: true},
		},
	} {
		got := admin.SpaceUsage{Stored: admin.Stored{Bytes: 100}}
		tc.want.Stored = got.Stored
		if addParts(&got, &tc.parts, groups); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestSharedDataDoesNotHideALongQueue(t *testing.T) {
	stored := admin.Stored{Bytes: 1000} // ten copies of one object; 900 other bytes were deleted
	got := admin.SpaceUsage{Stored: stored, SharedBytes: 10, ParityBytes: 495, FreeingBytes: 15, Estimated: true}
	want := admin.SpaceUsage{Stored: stored, SharedBytes: 900, ParityBytes: 50, FreeingBytes: 1350, Estimated: true}
	if raiseFreeing(&got, 1350); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
