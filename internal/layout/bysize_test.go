package layout

import "testing"

// bySizeView is a testView whose groups give smaller parts fewer data chunks.
func bySizeView(t *testing.T, scheme Scheme, nodes, zones int) *View {
	v := testView(t, scheme, nodes, zones)
	v.CopyLimit = DefaultCopyLimit
	for i := range v.Groups {
		v.Groups[i].BySize = true
	}
	return v
}

func TestSmallerPartsGetFewerDataChunksAndTheSameParity(t *testing.T) {
	const kib = 1 << 10
	for _, tc := range []struct {
		scheme Scheme
		down   int
		size   int64
		want   Scheme
		narrow bool
	}{
		{Scheme{12, 4}, 0, 16 * kib, Scheme{1, 4}, false},
		{Scheme{12, 4}, 0, 16*kib + 1, Scheme{4, 4}, false},
		{Scheme{12, 4}, 0, 100 * kib, Scheme{4, 4}, false},
		{Scheme{12, 4}, 0, 256 * kib, Scheme{4, 4}, false},
		{Scheme{12, 4}, 0, 256*kib + 1, Scheme{8, 4}, false},
		{Scheme{12, 4}, 0, 512 * kib, Scheme{8, 4}, false},
		{Scheme{12, 4}, 0, 512*kib + 1, Scheme{12, 4}, false},
		{Scheme{12, 4}, 0, -1, Scheme{12, 4}, false},
		{Scheme{12, 4}, 4, 512 * kib, Scheme{8, 4}, false},
		{Scheme{12, 4}, 4, 512*kib + 1, Scheme{8, 4}, true},
		{Scheme{6, 3}, 0, 300 * kib, Scheme{6, 3}, false},
		{Scheme{6, 3}, 2, 100 * kib, Scheme{4, 3}, false},
		{Scheme{6, 3}, 3, 100 * kib, Scheme{3, 3}, true},
		{Scheme{4, 2}, 0, 100 * kib, Scheme{4, 2}, false},
	} {
		v := bySizeView(t, tc.scheme, tc.scheme.Total(), 1)
		for _, drive := range v.Groups[0].Slots[:tc.down] {
			v.setUp(drive, false)
		}
		p, full := PlaceFull(v, NewAttemptID(1, 2, 3), tc.size)
		l := Layout{Scheme: p.Scheme, Size: tc.size}
		if p.Scheme != tc.want || len(p.Slots) != tc.want.Total() || full == tc.narrow || l.NarrowIn(p.Group.Purpose) != tc.narrow {
			t.Errorf("%+v: %s in %d slots, full %t, narrow %t", tc, p.Scheme, len(p.Slots), full, l.NarrowIn(p.Group.Purpose))
		}
		for i := range p.Slots {
			if !v.Writable(p.Drive(i)) {
				t.Errorf("%+v: chunk %d is on a drive that is down", tc, i)
			}
		}
	}
}

// In a group without BySize, a 4+4 part in an 8+4 group is narrow (has a reduced scheme). The registry's index
// lists it as such, so this must not change after an upgrade.
func TestGroupsOfEarlierVersionsKeepTheirRule(t *testing.T) {
	v := testView(t, Scheme{8, 4}, 12, 1)
	p, err := Place(v, NewAttemptID(1, 2, 3), 100<<10)
	if err != nil || p.Scheme != (Scheme{8, 4}) || !(Layout{Scheme: Scheme{4, 4}, Size: 100 << 10}).NarrowIn(p.Group.Purpose) {
		t.Errorf("placed as %s, %v; want 8+4, and 4+4 to be narrow", p.Scheme, err)
	}
}

// The setup invites two kinds of bias: the number of groups is a multiple of their width, and one zone has only a
// single slot.
func TestSmallerPartsLoadTheSlotsOfEachGroupEvenly(t *testing.T) {
	v := bySizeView(t, Scheme{12, 4}, 16, 1)
	alone := v.Drives[v.Groups[0].Slots[0]].Node
	v.Nodes[alone] = NodeState{ID: alone, Zone: "other", Alive: true}
	parts, chunks := make([]int, len(v.Groups)), make([][16]int, len(v.Groups))
	for i := range 1000 * len(v.Groups) {
		p, err := Place(v, NewAttemptID(1, 1, uint64(i)), 100<<10)
		if err != nil {
			t.Fatal(err)
		}
		parts[p.Group.ID]++
		for _, slot := range p.Slots {
			chunks[p.Group.ID][slot]++
		}
	}
	for g, slots := range chunks {
		for slot, n := range slots {
			if share := float64(n) / float64(parts[g]); share < 0.42 || share > 0.58 {
				t.Fatalf("slot %d of group %d has a chunk of %.0f%% of the parts, want half", slot, g, 100*share)
			}
		}
	}
}

func TestBytesUnderCountsFewerDataChunks(t *testing.T) {
	if got := (Tally{Parts: 10, Bytes: 10 * 100 << 10}).BytesUnder(Scheme{12, 4}); got != 20*100<<10 {
		t.Errorf("ten parts of 100 KiB take %d bytes, want twice their size", got)
	}
}
