package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func (b *bench) members() (members []admin.Member) {
	for i, n := range b.Nodes {
		role := admin.RoleVoter
		if i >= 5 {
			role = admin.RoleNonvoter
		}
		members = append(members, admin.Member{NodeRef: n.Ref(), Role: role, Alive: n.Alive})
	}
	return members
}

func (b *bench) view() *layout.View {
	v := &layout.View{Groups: b.Groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for _, n := range b.Nodes {
		for _, d := range n.Stores {
			v.Drives[d.ID] = layout.DriveStatus{
				ID: d.ID, Node: n.ID, Alive: d.State != admin.StoreDown, Writable: d.State == admin.StoreUp && !d.Full, Full: d.Full,
			}
		}
	}
	return v
}

func TestEvaluateStop(t *testing.T) {
	silentVoter := func(b *bench) { b.Nodes[4].AppliedIndex = nil }
	secondGroup := func(b *bench) {
		slots := []layout.DriveID{driveID(2), driveID(3), driveID(4), driveID(5), driveID(6), driveID(7)}
		b.Groups = append(b.Groups, layout.Group{ID: 1, Purpose: b.Groups[0].Purpose, Slots: slots})
	}
	for _, tc := range []struct {
		name      string
		state     []change
		stop      []int
		tolerance int
		voters    int
		problems  string // a word of each
	}{
		{"one", nil, []int{0}, 1, 4, ""},
		{"two", nil, []int{0, 5}, 0, 4, ""},
		{"the same one twice", nil, []int{0, 0}, 1, 4, ""},
		{"three", nil, []int{0, 1, 5}, -1, 3, "unreadable refused"},
		{"three voters", nil, []int{0, 1, 2}, -1, 2, "registry unreadable refused"},
		{"three of a group that has no part yet", []change{secondGroup}, []int{5, 6, 7}, 0, 5, "upload"},
		{"one, and another is down", []change{down(4), func(b *bench) { b.Nodes[4].Alive = false }}, []int{3}, 0, 3, ""},
		{"two, and a voter does not respond", []change{silentVoter}, []int{0, 1}, 0, 2, "registry responding"},
		{"two, and a drive hangs", []change{hung(4)}, []int{0, 1}, 0, 3, "checked refused spinning"},
		{"two, during a rebalance", []change{moving(4, 6)}, []int{0, 1}, 0, 3, ""},
		{"two, during a rebuild", []change{moving(4, 6), down(4)}, []int{0, 1}, -1, 3, "unreadable"},
		{"two, and a drive takes no writes", []change{fenced(4)}, []int{0, 1}, 0, 3, "refused"},
		{"two of a full cluster", []change{full(0, 1, 2, 3, 4, 5)}, []int{0, 1}, 0, 3, ""},
	} {
		b := newBench(tc.state...)
		var stop []layout.NodeID
		for _, i := range tc.stop {
			stop = append(stop, nodeID(i))
		}
		got, err := b.JudgeStop(t.Context(), stop)
		if err != nil || got.Margin != tc.tolerance || got.Voters != tc.voters || got.Majority != 3 ||
			!slices.EqualFunc(got.Problems, strings.Fields(tc.problems), strings.Contains) {
			t.Errorf("%s: %+v, %v; want margin %d, voters %d, problems %q", tc.name, got, err, tc.tolerance, tc.voters, tc.problems)
		}
	}
}
