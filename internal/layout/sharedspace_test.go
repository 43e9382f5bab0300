package layout

import "testing"

// emptyFleet returns one empty 1 TiB drive, on its own node, for each element of spaces. It also returns groups on
// the first drives, whose number is holders.
func emptyFleet(t *testing.T, scheme Scheme, holders int, spaces ...string) (*Fleet, []Group) {
	t.Helper()
	f := &Fleet{Places: map[DriveID]Candidate{}, Pending: map[DriveID]int64{}}
	for i, space := range spaces {
		id := byte(i + 1)
		c := Candidate{Drive: DriveID{id}, Node: NodeID{id}, CapacityBytes: 1 << 40, FreeBytes: 1<<40 - FixedReserve(1<<40), Space: space}
		f.Takers, f.Places[c.Drive] = append(f.Takers, c), c
	}
	groups, err := NewGroups(scheme, f.Takers[:holders], 32)
	if err != nil {
		t.Fatal(err)
	}
	f.Bytes = NewSlotBytes(groups)
	return f, groups
}

func TestSharedSpaceIsForecastOnce(t *testing.T) {
	const disk = 1 << 40
	for _, tc := range []struct {
		spaces       []string
		disks, holds float64 // expected free space and capacity, as multiples of one disk
	}{
		{[]string{"", "", ""}, 3, 2},
		{[]string{"a", "b", "c"}, 3, 2},
		{[]string{"a", "a", "a"}, 1, 2.0 / 3},
		{[]string{"a", "a", "b"}, 2, 1}, // the first disk is full when the second is half full
	} {
		f, groups := emptyFleet(t, Scheme{2, 1}, 3, tc.spaces...)
		forecast := f.Forecast(groups, true)
		for what, share := range map[string]float64{
			"capacity":      float64(forecast.Capacity().Payload) / disk / tc.holds,
			"remaining":     float64(forecast.Remaining().Payload) / disk / tc.holds,
			"after freeing": float64(f.UsableAfter(groups, nil).Payload) / disk / tc.holds,
			"free":          float64(f.FreeBytes()) / disk / tc.disks,
			"for moves":     float64(f.Plan(groups).AvailableBytes()) / disk / tc.disks,
		} {
			if share < 0.94 || share > 1 { // the reserves take up to 5%
				t.Errorf("%q: %s is %.2f times what the disks hold", tc.spaces, what, share)
			}
		}
	}
}

// A drive of 600 GiB is drained to two others that have 400 GiB free.
func TestMovesFitInSharedSpaceOnlyOnce(t *testing.T) {
	for space, fits := range map[string]bool{"": true, "shared": false} {
		f, groups := emptyFleet(t, Scheme{1, 1}, 2, "", "", space, space)
		for i := range f.Takers {
			f.Takers[i].FreeBytes = 400 << 30
		}
		for g := range f.Bytes {
			f.Bytes[g] = []int64{600 << 30 / 32, 600 << 30 / 32}
		}
		f.Takers, f.Departures = f.Takers[1:], map[DriveID]Departure{{1}: {}}
		if forecast := f.Forecast(groups, false); (len(forecast.Waiting) == 0) != fits || len(forecast.Steps) == 0 || forecast.Free[DriveID{3}] < 0 {
			t.Errorf("space %q: %d slots move, %d wait, %v free", space, len(forecast.Steps), len(forecast.Waiting), forecast.Free)
		}
	}
}
