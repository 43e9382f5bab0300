package drives

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

func TestWhenASplitCanStay(t *testing.T) {
	files := datadir.SecretFiles{datadir.TokenName: []byte("token")}
	a, b, c := layout.DriveID{1}, layout.DriveID{2}, layout.DriveID{3}
	holders := map[layout.DriveID]int{a: 0, b: 1, c: 2}
	shares, err := files.Split(layout.NodeID{}, holders)
	later, errLater := files.Split(layout.NodeID{}, holders)
	if err != nil || errLater != nil {
		t.Fatal(err, errLater)
	}
	onA, onB, onC := heldShare{shares[0], a, 0}, heldShare{shares[1], b, 1}, heldShare{shares[2], c, 2}
	for _, tc := range []struct {
		name   string
		found  []heldShare
		parity int
		out    layout.DriveID
		want   bool
	}{
		{name: "complete", found: []heldShare{onA, onB, onC}, parity: 1, want: true},
		{name: "a drive is missing", found: []heldShare{onA, onB}, parity: 1, want: true},
		{name: "it is marked out", found: []heldShare{onA, onB}, parity: 1, out: c},
		{name: "two drives are missing", found: []heldShare{onA}, parity: 1},
		{name: "the scheme survives more", found: []heldShare{onA, onB, onC}, parity: 2},
		{name: "two drives are on one disk", found: []heldShare{onA, onB, {shares[2], c, 1}}, parity: 1},
		{name: "a drive has another split", found: []heldShare{onA, onB, {later[2], c, 2}}, parity: 1},
	} {
		if got := isCurrent(tc.found, files, disksToSplit(tc.parity), func(id layout.DriveID) bool { return id != tc.out }); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}
