package safety

import (
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// parse builds members from letters: V is a voter, N a non-voter that has caught up, and L a lagging non-voter. F is a voter
// with a full disk, and T one that is low on space. Lowercase letters are offline. The first member is the leader.
func parse(letters string) (ms Members) {
	for i, c := range letters {
		kind := strings.ToUpper(string(c))
		m := Member{ID: nodeID(i + 1), Voter: strings.Contains("VFT", kind), Online: kind == string(c), LowSpace: c == 'F' || c == 'T'}
		m.CaughtUp = m.Online && kind != "L"
		if c == 'F' {
			m.Fault = CannotWrite
		}
		ms = append(ms, m)
	}
	return ms
}

func nodeID(n int) layout.NodeID { return layout.NodeID{byte(n)} }

func countVotes(ms Members) (voters, working int) { return ms.Quorum().Size(), ms.Quorum().Working() }

func nextStep(ms Members, leader layout.NodeID) (StepKind, int) {
	step := ms.NextStep(leader)
	return step.Kind, step.At
}

func simulateSteps(ms Members, leader layout.NodeID) Members {
	course := ms.course(leader)
	return course[len(course)-1]
}

// answer sums up the verdict on a change. The first member is the leader.
func answer(ms Members, x VoteChange) string {
	switch v := Judge(Cluster{Members: ms, Leader: ms[0].ID}, x); {
	case v.Allows(false):
		return "safe"
	case v.Allows(true):
		return "force"
	case v.Answer == Invalid:
		return "invalid"
	}
	return "refused"
}
