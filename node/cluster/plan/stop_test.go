package plan

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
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
		{"one, and the part may be lost", []change{corrupt(3), corrupt(4), corrupt(5)}, []int{3}, 0, 4, "checked"},
		{"one, and the part is lost", []change{corrupt(3), corrupt(4), corrupt(5), recordedLost}, []int{3}, -1, 4, ""},
		{"three, and another part of the upload is lost", []change{recordedLost}, []int{0, 1, 5}, -1, 3, "unreadable refused"},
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

func recordedLost(b *bench) {
	b.Nodes[7].Heal = &admin.Heal{LostParts: 1}
	b.Lost = func(context.Context, layout.NodeID) ([]layout.UploadID, error) {
		return []layout.UploadID{b.part.Upload}, nil
	}
}

// A large cluster has too many parts for a search.
func TestALostPartAloneNeedsNoSearchBeforeAStop(t *testing.T) {
	b := newBench(corrupt(3), corrupt(4), corrupt(5), func(b *bench) {
		for i := 3; i < 6; i++ {
			b.Nodes[i].Heal, b.Nodes[i].Stores[0].Lost = &admin.Heal{Left: 1, LostParts: 1}, admin.LostChunks{Total: 1, Damaged: 1}
		}
	})
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	if v, err := b.JudgeStop(expired, []layout.NodeID{nodeID(0)}); err != nil || len(v.Problems) > 0 {
		t.Errorf("a stop: %+v, %v", v, err)
	}
	if o, err := b.Without(expired, safety.Loss{Drives: []layout.DriveID{driveID(0)}, Permanent: true}); err != nil || !o.Unchecked {
		t.Errorf("a permanent loss: %+v, %v", o, err)
	}
}
