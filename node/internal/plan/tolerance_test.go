package plan

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestDrivesOfUnknownStateAreProblems(t *testing.T) {
	id := layout.StoreID{1}
	for name, tc := range map[string]struct {
		drive         admin.Store
		silent, stops bool
		want          string
	}{
		"checked, or an older release": {drive: admin.Store{Slots: 1}},
		"unchecked":                    {drive: admin.Store{Slots: 1, Unchecked: true}, want: "not been compared"},
		"unchecked, and to be stopped": {drive: admin.Store{Slots: 1, Unchecked: true}, stops: true},
		"unchecked, without slots":     {drive: admin.Store{Unchecked: true}},
		"not responding":               {drive: admin.Store{Slots: 1, Unchecked: true}, silent: true, want: "not responding"},
		"alive only in the view":       {drive: admin.Store{Slots: 1, State: admin.StoreDown}, silent: true, want: "not responding"},
		"before the first pass":        {drive: admin.Store{Slots: 1, MissingChunks: 7}, want: "7 chunks"},
	} {
		tc.drive.ID = id
		node := admin.Node{Stores: []admin.Store{tc.drive}}
		if !tc.silent {
			node.AppliedIndex, node.Heal = new(uint64), &admin.Heal{}
		}
		left := &layout.View{Stores: map[layout.StoreID]layout.StoreState{id: {Alive: !tc.stops}}}
		if got := strings.Join(unhealed(left, []admin.Node{node}), "; "); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestADriveThatReturnsDuringALookStillCountsAsDown(t *testing.T) {
	up, returned := layout.StoreID{1}, layout.StoreID{2}
	later := &layout.View{Stores: map[layout.StoreID]layout.StoreState{up: {Alive: true}, returned: {Alive: true, Writable: true}}}
	v := AsReported(later, []admin.Node{{Stores: []admin.Store{{ID: up, State: admin.StoreUp}, {ID: returned, State: admin.StoreDown}}}})
	if !v.Stores[up].Alive || v.Stores[returned].Alive || v.Writable(returned) || !later.Stores[returned].Alive {
		t.Errorf("drives %+v; the original view has %+v", v.Stores, later.Stores)
	}
}
