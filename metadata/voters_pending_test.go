package metadata

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func TestPendingVoters(t *testing.T) {
	// v is a voter, n a non-voter, o an offline one, d a demoted one, and p one that an operator has promoted.
	for roles, want := range map[string]int{
		"v": 0, "vn": 0, "vvv": 0, "vvn": 1, "vnn": 2, "vvo": 0, "vdn": 0, "vvvn": 0, "vvvp": 0, "vvvno": 0, "vvvvn": 1, "vvvvvn": 0,
	} {
		var members []RaftMember
		var online []layout.NodeID
		for i, role := range roles {
			id := layout.NodeID{byte(i + 1)}
			members = append(members, RaftMember{Node: id, Voter: role == 'v', DesiredRole: map[rune]DesiredRole{'d': DesiredNoVote, 'p': DesiredVote}[role]})
			if role != 'o' {
				online = append(online, id)
			}
		}
		if got := pendingVoters(members, online); len(got) != want {
			t.Errorf("%s: pending %v, want %d", roles, got, want)
		}
	}
}
