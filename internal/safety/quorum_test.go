package safety

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func TestAMajorityOfVotersLimitsWhatIsSurvived(t *testing.T) {
	for zones, want := range map[string]layout.Level{
		"a": layout.LevelNone, "ab": layout.LevelNone, "abc": layout.LevelZone, "aab": layout.LevelNode,
		"ab-": layout.LevelNone, "abc--": layout.LevelNone, "aabc-": layout.LevelNode, "abcd-": layout.LevelZone,
	} {
		view, members := &layout.View{Nodes: map[layout.NodeID]layout.NodeState{}}, Members{}
		for i, zone := range zones {
			view.Nodes[nodeID(i+1)] = layout.NodeState{Zone: string(zone)}
			members = append(members, Member{ID: nodeID(i + 1), Voter: true, Online: zone != '-'})
		}
		if got := members.Survives(view); got != want {
			t.Errorf("voters in %q (- is down) survive %s, want %s", zones, got, want)
		}
	}
}

// Of two nodes, one has the only vote: without the other, the registry is in one copy.
func TestAStopThatLeavesOneCopy(t *testing.T) {
	for members, want := range map[string]Answer{"VN": Unsafe, "VNN": Safe, "VVN": Safe, "Vn": Safe} {
		ms := parse(members)
		ms[len(ms)-1].InMaintenance = true
		if v := ms.judgeStop(); v.Answer != want {
			t.Errorf("%s without the last: %+v", members, v)
		}
	}
}
