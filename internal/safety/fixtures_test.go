package safety

import (
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// parse builds server states from letters: V is a voter, N a non-voter that has caught up, and L a lagging
// non-voter. Lowercase letters are unresponsive servers. The first server is the leader.
func parse(s string) (servers Members) {
	for i, c := range s {
		upper := strings.ToUpper(string(c))
		servers = append(servers, Member{
			ID: nodeID(i + 1), Voter: upper == "V",
			Online: upper == string(c), CaughtUp: upper == string(c) && upper != "L",
		})
	}
	return servers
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
