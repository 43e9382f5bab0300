package plan

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func TestSpaceForARestore(t *testing.T) {
	const gib = 1 << 30
	copies, coded := layout.Scheme{Data: 1, Parity: 1}, layout.Scheme{Data: 4, Parity: 2}
	six := []int64{100, 100, 100, 100, 100, 100}
	for _, tc := range []struct {
		name        string
		scheme      layout.Scheme
		freeGiB     []int64
		space       string
		parts, size int64
		fits        bool
	}{
		{"one drive stores one copy", copies, []int64{100}, "", 99, gib, true},
		{"one drive is too small", copies, []int64{100}, "", 101, gib, false},
		{"parity", coded, six, "", 390, gib, true},
		{"the reserve for healing", coded, six, "", 399, gib, false},
		{"the smaller drive is enough", copies, []int64{1000, 100}, "", 90, gib, true},
		{"the smaller drive decides", copies, []int64{1000, 100}, "", 110, gib, false},
		{"drives on one file system", coded, six, "shared", 70, gib, false},
		{"tiny parts", coded, six, "", 40e6, 10, true},
		{"the overhead of tiny parts", coded, six, "", 60e6, 10, false},
	} {
		fleet := &layout.Fleet{Places: map[layout.DriveID]layout.Candidate{}, Pending: map[layout.DriveID]int64{}}
		for i, free := range tc.freeGiB {
			c := layout.Candidate{Drive: layout.DriveID{byte(i + 1)}, CapacityBytes: (free + 1) * gib, FreeBytes: free * gib, Space: tc.space}
			fleet.Takers = append(fleet.Takers, c)
			fleet.Places[c.Drive] = c
		}
		added, err := NewGroups(tc.scheme, fleet.Takers)
		if err != nil {
			t.Fatal(err)
		}
		groups := withScheme([]layout.Group{{Purpose: layout.Purpose{Scheme: coded, Ended: true, AwaitsData: true}}}, added, tc.scheme)
		fleet.Bytes = layout.NewSlotBytes(groups)
		awaiting := []layout.Tally{{Parts: tc.parts, Bytes: tc.parts * tc.size}}
		r := Restore{Scheme: tc.scheme}
		r.measure(&layout.View{}, fleet, fleet.Forecast(groups, true), awaiting)
		if fits := r.Problem == ""; fits != tc.fits {
			t.Errorf("%s: %+v, want it to fit: %t", tc.name, r, tc.fits)
		}
		if tc.fits {
			continue
		}
		if strings.Contains(r.Problem, "less parity") != (tc.scheme == coded) || strings.Contains(r.Problem, "offline") {
			t.Errorf("%s: wrong advice: %s", tc.name, r.Problem)
		}
		fleet.Offline = map[layout.DriveID]bool{{1}: true}
		r = Restore{Scheme: tc.scheme}
		r.measure(&layout.View{}, fleet, fleet.Forecast(groups, true), awaiting)
		if !strings.HasSuffix(r.Problem, "bring the offline drives back, or add drives or nodes") {
			t.Errorf("%s: wrong advice with an offline drive: %s", tc.name, r.Problem)
		}
	}
}
